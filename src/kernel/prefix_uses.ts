/**
 * What a host would lose if a prefix were closed. A command asks that first.
 *
 * A machine behind the default route shows only by its connections. conntrack has those of workloads and of the last two
 * minutes, but only on a host with rules that need it. So the host's own sockets are read, too.
 *
 * @module
 */
import { Cidr, IpAddress, type Slicer } from "../base/mod.ts";
import {
  Connection,
  dumpFlows,
  dumpLinks,
  filterDump,
  type Flow,
  IPPROTO,
  type Link,
  NetlinkError,
  type Route,
} from "../lib/netlink/mod.ts";
import type { ClosingPrefix, PrefixUse } from "../model/mod.ts";
import { MAX_USES_OF_KIND } from "../protocol/mod.ts";
import { connected, type Host } from "./access/mod.ts";
import { dumpRoutesInSubnets, planSubnetGuard } from "./filters/mod.ts";
import { readOwnAddresses } from "./host_interfaces/mod.ts";
import { hostInterfaces, type UnderlayInterface } from "./route.ts";

/** By custom, the Service for names has this place in the range. Some installers give it to the nodes, too. */
const DNS_SERVICE_OFFSET = 10n;

/** In `/proc/net/tcp`, the states without an answer of the peer: SYN_SENT, SYN_RECV, CLOSE and LISTEN (net/tcp_states.h). */
const UNANSWERED = ["02", "03", "07", "0A"];

/** The two addresses of a connection. */
export interface Ends {
  readonly local: IpAddress;
  readonly remote: IpAddress;
}

/** A connection of one of the host's addresses with a different machine. */
interface Peer extends Ends {
  /** Whether a workload has opened it, by the host's NAT. */
  readonly isByWayOut: boolean;
}

/** What was read of a host. */
export interface UseSight {
  readonly routes: readonly Route[];
  readonly links: readonly Link[];
  readonly interfaces: readonly UnderlayInterface[];
  readonly nameServers: readonly string[];
  readonly sockets: readonly Ends[];
  /** Only those with an answer. */
  readonly flows: readonly Pick<Flow, "source" | "destination" | "answeredBy" | "answeredTo">[];
}

/** Looks at the host. */
export async function findPrefixUses(
  host: Host,
  closing: readonly ClosingPrefix[],
  { nameServers, slicer }: { readonly nameServers: readonly string[]; readonly slicer: Slicer },
): Promise<readonly PrefixUse[]> {
  // The leader asks about sources in orders of their own.
  if (closing.some(({ role }) => role === "source")) {
    const own = connected(host, readOwnAddresses);
    return closing.map(({ prefix }, index) => (
      {
        index,
        kind: own.has(`${Cidr.parse(prefix).address}`) ? "own-address" : "foreign-address",
        prefix,
      }
    ));
  }
  const prefixes = closing.map(({ prefix }) => prefix);
  const flows = await readFlows(host, prefixes.map((prefix) => Cidr.parse(prefix)), slicer);
  const sight = connected(host, (connection): UseSight => ({
    routes: connection.dump(dumpRoutesInSubnets({ prefixes, memberAddresses: [] }, 4)),
    links: connection.dump(dumpLinks()),
    interfaces: hostInterfaces(host),
    nameServers,
    sockets: readSockets(host),
    flows,
  }));
  return planPrefixUses(closing, sight);
}

/** What of all this would be lost. Pure. */
export function planPrefixUses(
  closing: readonly ClosingPrefix[],
  sight: UseSight,
): readonly PrefixUse[] {
  const own = new Set(
    sight.interfaces.flatMap(({ addresses }) => addresses.map(({ address }) => address)),
  );
  const peers = peersOf(sight, own);
  const servers = sight.nameServers.filter((text) => !text.includes(":") && !own.has(text))
    .map((text) => IpAddress.parse(text));
  return closing.flatMap(({ prefix: text, role }, index) => {
    const prefix = Cidr.parse(text);
    const { closed, routes } = effectOf(prefix, role, sight);
    const isClosed = (ip: IpAddress) => closed.some((part) => part.contains(ip));
    const lost = (kind: PrefixUse["kind"], addresses: readonly IpAddress[]): PrefixUse[] =>
      [...new Set(addresses.map(String))].map((ip) => ({ index, kind, prefix: `${ip}/32` }));
    // The host keeps its own route into a subnet, but the way out of workloads does not.
    const isCutOff = ({ remote, isByWayOut }: Peer) =>
      isClosed(remote) || (isByWayOut && role === "subnet" && prefix.contains(remote));
    const isService = (ip: IpAddress) =>
      role === "service-range" && ip.value === prefix.address.value + DNS_SERVICE_OFFSET;
    return [
      routes.map((route) => ({ index, ...route })),
      lost("name-server", servers.filter((ip) => isClosed(ip) && !isService(ip))),
      lost("connection", peers.filter(isCutOff).map(({ remote }) => remote)),
    ].flatMap((uses) => uses.slice(0, MAX_USES_OF_KIND));
  });
}

/** The host's own TCP connections over IPv4. */
export function readSockets(host: Host): readonly Ends[] {
  return ["tcp", "tcp6"].flatMap((name) => parseSockets(host.readHostNetFile(name) ?? ""));
}

/** The connections of IPv4 in the text of `/proc/net/tcp` or `tcp6`. A socket of IPv6 can have those, too. */
export function parseSockets(text: string): readonly Ends[] {
  const end = "(?:0{16}FFFF0000)?([0-9A-F]{8}):[0-9A-F]{4}";
  // The kernel prints a word in the machine's order of bytes, which is little-endian on all that run the agent.
  const addressOf = (word: string) => IpAddress.fromBytes(Uint8Array.fromHex(word).reverse());
  return [...text.matchAll(new RegExp(`^ *[0-9]+: ${end} ${end} (..) `, "gm"))]
    .filter(([, , , state = ""]) => !UNANSWERED.includes(state))
    .map(([, local = "", remote = ""]) => ({ local: addressOf(local), remote: addressOf(remote) }));
}

/** The parts of a prefix that the guard would close, and the host's routes that are in the way. */
function effectOf(
  prefix: Cidr,
  role: ClosingPrefix["role"],
  { routes, links, interfaces }: UseSight,
): { readonly closed: readonly Cidr[]; readonly routes: readonly Omit<PrefixUse, "index">[] } {
  const prefixes = [`${prefix}`];
  const routedHere = role === "own-lan" ? prefixes : [];
  const guard = planSubnetGuard({ prefixes, routedHere, memberAddresses: [] }, routes, links);
  const own = guard.own.map(({ prefix, interfaceName }) => (
    { kind: "route", prefix: `${prefix}`, interfaceName } as const
  ));
  switch (role) {
    case "subnet": {
      // The host keeps its route, but forwards no packet of the subnet once it has a container there.
      const bridges = guard.own.filter(({ isOfRuntime }) => isOfRuntime).map(({ interfaceName }) =>
        interfaceName
      ).filter((name) => !isUnusedDefault(name, links));
      return {
        closed: guard.closed,
        routes: own.filter(({ interfaceName }) => bridges.includes(interfaceName)),
      };
    }
    case "route":
    case "own-lan":
      return { closed: guard.closed, routes: [] };
    case "source":
      return { closed: [], routes: [] };
    case "pod-range": {
      // flannel's device has an address there before it has a route.
      const addresses = interfaces.flatMap(({ name, addresses }) =>
        addresses.filter(({ address }) => prefix.contains(IpAddress.parse(address)))
          .map((
            { address },
          ) => ({ kind: "route", prefix: `${address}/32`, interfaceName: name } as const))
      );
      return { closed: guard.closed, routes: own.length > 0 ? own : addresses };
    }
    case "service-range":
      // No route keeps it open. A node without a default route has one to the whole range, for kube-proxy.
      return { closed: [prefix], routes: own.filter((route) => route.prefix !== `${prefix}`) };
  }
}

/** Docker makes `docker0` on every host. While it has no container, a subnet inside it cuts nothing off. */
function isUnusedDefault(bridge: string, links: readonly Link[]): boolean {
  const index = links.find(({ name }) => name === bridge)?.index;
  return bridge === "docker0" && !links.some(({ master }) => master === index);
}

/** The other machines that an address of the host talks to. The address of a Service is translated, and no machine's. */
function peersOf({ sockets, flows }: UseSight, own: ReadonlySet<string>): readonly Peer[] {
  const translated = new Set(
    flows.filter(({ destination, answeredBy }) => !destination.equals(answeredBy))
      .map(({ destination }) => `${destination}`),
  );
  return [
    ...sockets.filter(({ remote }) => !translated.has(`${remote}`))
      .map((ends): Peer => ({ ...ends, isByWayOut: false })),
    ...flows.flatMap(({ source, destination, answeredBy, answeredTo }): Peer[] => [
      { local: destination, remote: source, isByWayOut: false },
      { local: answeredTo, remote: answeredBy, isByWayOut: !own.has(`${source}`) },
    ]),
  ].filter(({ local, remote }) => own.has(`${local}`) && !own.has(`${remote}`));
}

async function readFlows(host: Host, prefixes: readonly Cidr[], slicer: Slicer): Promise<Flow[]> {
  using opened = new DisposableStack();
  const namespace = opened.adopt(host.openHostNamespace(), (one) => one.close());
  const connection = opened.adopt(
    new Connection(host.openNftTransport(namespace)),
    (one) => one.close(),
  );
  const isInside = ({ source, destination, answeredBy }: Flow) =>
    prefixes.some((prefix) => [source, destination, answeredBy].some((ip) => prefix.contains(ip)));
  const read = (protocol: number) =>
    connection.dumpInParts(
      filterDump(dumpFlows({ family: 4, protocol, isAnswered: true }), isInside),
      () => slicer.pause(),
    );
  try {
    return [...await read(IPPROTO.tcp), ...await read(IPPROTO.udp)];
  } catch (error) {
    // The kernel has no nf_conntrack_netlink.
    if (error instanceof NetlinkError && error.code === "EINVAL") return [];
    throw error;
  }
}
