import { type Id, IpAddress, type Slicer } from "../../base/mod.ts";
import {
  type Connection,
  dumpNftElements,
  getNamespaceId,
  type NftKey,
  type NftSetId,
  type NftTable,
  replaceNftTable,
  type Request,
} from "../../lib/netlink/mod.ts";
import { type Host, isLack, type KeptTables } from "../access/mod.ts";
import { type DesiredGateway, isNeeded } from "./desired.ts";
import type { Firewalls } from "./firewalls.ts";
import {
  type FoundGateway,
  type FoundNamespace,
  type FoundPeer,
  NO_TUNNEL,
  readGateway,
  readHost,
  readTunnel,
  readWorkload,
} from "./found.ts";
import { markOf, TUNNEL_INDEX } from "./names.ts";
import type { OpenPlace, Places } from "./places.ts";
import { hasOtherWayOut } from "./plan.ts";
import {
  FORWARDED,
  forwardedElements,
  INGRESS,
  ingressElements,
  PROTOCOLS,
  PUBLISHED,
  publishedElements,
} from "./port_maps.ts";
import type { SeenWorkloads } from "./seen_workloads.ts";
import { forwardingOf, GATEWAY_SETTING_NAMES, HOST_SETTING_NAMES } from "./settings.ts";
import { gatewayTable, hostTable, OPENED, TABLE } from "./tables.ts";
import { findDefaultLink, findWaysOut, interfacesToOpen } from "./ways_out.ts";

/** What {@linkcode look} works with. */
export interface LookOptions {
  readonly host: Host;
  readonly places: Places;
  readonly firewalls: Firewalls;
  readonly slicer: Slicer;
  readonly seen: SeenWorkloads;
}

/** Reads everything that matters to the gateway. Namespaces of workloads that it reads stay open: see {@linkcode Places}. */
export async function look(desired: DesiredGateway, options: LookOptions): Promise<FoundGateway> {
  const { host, places, firewalls, slicer, seen } = options;
  const { workloads, forwarded } = desired;
  const needed = isNeeded(desired);
  const ports = [...workloads.flatMap(({ ports }) => ports), ...forwarded];
  const gateway = places.findGateway();
  const asPeer = ({ namespace: { fd } }: OpenPlace, found: FoundNamespace): FoundPeer => {
    const namespaceId = gateway?.connection.get(getNamespaceId({ fd })) ?? null;
    return { ...found, fd, namespaceId };
  };
  const peers = new Map<Id, FoundPeer>();
  seen.begin();
  for (const { id, target } of workloads) {
    const known = seen.get(id);
    if (known !== null) {
      peers.set(id, known);
      continue;
    }
    const place = places.openWorkload(id, target);
    if (place !== null) peers.set(id, asPeer(place, readWorkload(place.connection)));
    await slicer.pause();
  }
  const ofHost = readHostWithSettings(host, places.host);
  const rules = places.rulesAt("host");
  const known = readElements(rules, OPENED);
  const opened = interfacesToOpen(
    ofHost,
    known === null ? null : new Set(known.map(([name]) => `${name}`)),
  );
  const aim = needed ? "open" : "close";
  const waysOut = findWaysOut(ofHost, findDefaultLink(places.host.connection));
  const withOtherWayOut = [...peers].filter(([, peer]) => hasOtherWayOut(peer)).map(([id]) => id);
  return {
    ...readOwn(host, gateway, desired),
    host: asPeer(places.host, ofHost),
    workloads: peers,
    opened,
    ended: gateway === null
      ? { gateway: [], host: [] }
      : findEnded(places.rulesAt("gateway"), desired),
    rules: needed
      ? {
        gateway: changesOf(
          gateway === null ? null : places.tablesAt("gateway"),
          gatewayTable(desired, new Set(withOtherWayOut)),
        ),
        host: places.tablesAt("host").plan(hostTable(ports, opened)),
      }
      : { gateway: [], host: places.tablesAt("host").planDeletion(TABLE) },
    firewalld: firewalls.firewalld.look(rules, aim),
    foreignRules: firewalls.look(rules, waysOut, aim),
  };
}

/** Reads the gateway's own namespace. */
function readOwn(
  host: Host,
  place: OpenPlace | null,
  desired: DesiredGateway,
): Pick<FoundGateway, "gateway" | "tunnel"> {
  if (place === null) return { gateway: null, tunnel: NO_TUNNEL };
  const settings = host.readSysctls(place.namespace, GATEWAY_SETTING_NAMES);
  const gateway = { ...readGateway(place.connection), settings };
  // Only the tunnel needs a kernel with routing rules.
  const hasTunnel = desired.tunnel !== null || gateway.links.has(TUNNEL_INDEX);
  return { gateway, tunnel: hasTunnel ? readTunnel(place.connection, gateway) : NO_TUNNEL };
}

function changesOf(tables: KeptTables | null, table: NftTable): readonly Request[] {
  return tables?.plan(table) ?? replaceNftTable(table);
}

function readHostWithSettings(
  host: Host,
  { namespace, connection }: OpenPlace,
): FoundNamespace {
  const found = readHost(connection);
  const names = [...found.links.values()].map(({ name }) => forwardingOf(name));
  return { ...found, settings: host.readSysctls(namespace, [...HOST_SETTING_NAMES, ...names]) };
}

/** Flows that began with rules of the kernel which lead elsewhere from now on, or nowhere. */
function findEnded(connection: Connection, desired: DesiredGateway): FoundGateway["ended"] {
  const { workloads, forwarded, tunnel } = desired;
  const local = tunnel === null ? null : IpAddress.parse(tunnel.local);
  // TCP notices a host that is down. A UDP client that goes on sending would stay with it for ever.
  const standby = forwarded.filter(({ protocol }) => protocol === "tcp").flatMap((
    { hostPort, standby },
  ) => standby.map((peer) => [PROTOCOLS.tcp, hostPort, 0, markOf(peer)]));
  const wanted = [
    ...[...publishedElements(workloads), ...ingressElements(workloads)].map(readTarget),
    ...[...forwardedElements(desired), ...standby].map((element) => readPeer(element, local)),
  ];
  const installed = [
    ...[PUBLISHED, INGRESS].flatMap((map) => readElements(connection, map) ?? []).map(readTarget),
    ...(readElements(connection, FORWARDED) ?? []).map((element) => readPeer(element, local)),
  ];
  const stay = new Set(wanted.map(({ text }) => text));
  const gone = new Map(
    installed.filter(({ text }) => !stay.has(text)).map((target) => [target.text, target]),
  );
  const ports = new Set(wanted.map(({ port }) => port));
  return {
    gateway: [...gone.values()].map(({ flows }) => flows),
    // A port that leads to something else keeps its flows to the gateway.
    host: [...gone.values()].filter(({ port }) => !ports.has(port))
      .map(({ flows: { protocol, hostPort } }) => ({ protocol, hostPort, target: null })),
  };
}

/** Reads an element of the map to peers. Flows that come from the peer have its mark too, but go to a workload. */
function readPeer(element: NftKey, local: IpAddress | null) {
  const [protocol = 0, hostPort = 0, , mark = 0] = element.map(Number);
  const port = `${protocol} ${hostPort}`;
  return { port, text: `${port} ${mark}`, flows: { protocol, hostPort, target: local, mark } };
}

/** Reads an element of one of the two maps to workloads. They differ in what is between port and target. */
function readTarget(element: NftKey) {
  const [protocol, hostPort] = element.map(Number);
  const [address, targetPort] = element.slice(-2);
  const port = `${protocol} ${hostPort}`;
  const target = address instanceof IpAddress ? address : null;
  return {
    port,
    text: `${port} ${address} ${targetPort}`,
    flows: { protocol: protocol ?? 0, hostPort: hostPort ?? 0, target },
  };
}

/** The elements of a set of our table; null when there is no such set. */
function readElements(connection: Connection, set: NftSetId): readonly NftKey[] | null {
  try {
    return connection.dump(dumpNftElements(TABLE, set)).flat().map(({ key }) => key);
  } catch (error) {
    if (isLack(error)) return null;
    throw error;
  }
}
