/**
 * The kernel translates all packets of a flow as it did the first one, and each packet renews the flow. So a client that
 * goes on sending would never meet a changed rule. The flows that a change concerns are ended after it.
 */
import { IpAddress } from "../../base/mod.ts";
import type { Connection, Flow, NftKey, NftSetId } from "../../lib/netlink/mod.ts";
import { readElements } from "../access/mod.ts";
import { type DesiredGateway, portsOf, relayedPortsOf, translated } from "./desired.ts";
import { familyOf, setIn } from "./families/family.ts";
import { markOf } from "./names.ts";
import {
  FORWARDED,
  FORWARDED_IN_ESP,
  forwardedElements,
  groupTunnels,
  INGRESS,
  ingressElements,
  portElements,
  PROTOCOLS,
  PUBLISHED,
  publishedElements,
} from "./port_maps.ts";
import { RELAYED } from "./rules/ipv6_rules.ts";

/** Flows that have to meet the rules again. */
export type EndedFlows = MisledFlows | UntranslatedFlows;

/** Flows that began while a rule was missing: those to these ports, and those that leave with the gateway's own address. */
export interface UntranslatedFlows {
  /** 17 for UDP. */
  readonly protocol: number;
  readonly ports: readonly number[];
  /** The addresses of the namespace. A flow to a different one only passes through. */
  readonly addresses: readonly IpAddress[];
}

/** Flows to a port of the host that leads elsewhere now, or nowhere. */
export interface MisledFlows {
  /** 6 for TCP, 17 for UDP. */
  readonly protocol: number;
  readonly hostPort: number;
  /** Only those to this address: the port still leads to others. Null: all of them. */
  readonly target: IpAddress | null;
  /** Only those with this mark: they go on to that peer. */
  readonly mark?: number;
}

/** The flows to end in each namespace. */
export interface Ended {
  readonly gateway: readonly EndedFlows[];
  readonly host: readonly EndedFlows[];
}

/** Reads the elements of a set of the gateway's table. */
type ReadSet = (set: NftSetId) => readonly NftKey[];

/** The rules that the kernel has before the change. */
export interface InstalledRules {
  /** A connection to those of the gateway; null when there is none. */
  readonly gateway: Connection | null;
  /** Whether the host's table is missing, or was changed by a different program. */
  readonly wasHostDamaged: boolean;
  readonly hostAddresses: readonly IpAddress[];
}

/** The flows to end when the rules become as desired. To find them costs a dump of all flows, so it is rare. */
export function findEnded(desired: DesiredGateway, installed: InstalledRules): Ended {
  const { gateway, wasHostDamaged, hostAddresses } = installed;
  // A TCP connection without a translation was refused, or belongs to a former listener of the port.
  const all = portsOf(desired).filter(({ protocol }) => protocol === "udp").map(({ hostPort }) =>
    hostPort
  );
  const untranslated = (
    ports: readonly number[],
    addresses: readonly IpAddress[],
  ): UntranslatedFlows[] => [{ protocol: PROTOCOLS.udp, ports: [...new Set(ports)], addresses }];
  if (gateway === null) {
    return { gateway: [], host: all.length > 0 ? untranslated(all, hostAddresses) : [] };
  }
  const family = familyOf(desired);
  const read: ReadSet = (set) =>
    set === RELAYED && family.version === 4
      ? []
      : readElements(gateway, family.table, setIn(family, set)) ?? [];
  const known = udpPortsOf(
    [PUBLISHED, INGRESS, FORWARDED, FORWARDED_IN_ESP, RELAYED].flatMap(read),
  );
  const added = all.filter((port) => !known.has(port));
  const misled = findMisled(read, desired);
  return {
    gateway: [
      ...misled.gateway,
      ...(added.length > 0 ? untranslated(added, [family.uplink.address]) : []),
    ],
    host: [
      ...misled.host,
      ...(added.length > 0 || wasHostDamaged ? untranslated(all, hostAddresses) : []),
    ],
  };
}

/** Whether a flow of the right protocol is one of those to end. Pure. */
export function isEnded(flow: Flow, flows: EndedFlows): boolean {
  const { source, destination, destinationPort, answeredBy, answeredTo } = flow;
  if ("hostPort" in flows) {
    const { hostPort, target, mark = flow.mark } = flows;
    return destinationPort === hostPort && mark === flow.mark &&
      (target === null || answeredBy.equals(target));
  }
  if (!answeredBy.equals(destination) || !answeredTo.equals(source)) return false;
  const isOwn = flows.addresses.some((one) => one.equals(destination));
  return source.equals(familyOf(source).uplink.address) ||
    isOwn && flows.ports.includes(destinationPort);
}

function udpPortsOf(elements: readonly NftKey[]): ReadonlySet<number> {
  return new Set(
    elements.filter(([protocol]) => protocol === PROTOCOLS.udp).map(([, port]) => Number(port)),
  );
}

/** Flows that began with rules of the kernel which lead elsewhere from now on, or nowhere. */
function findMisled(read: ReadSet, desired: DesiredGateway): Ended {
  const { workloads, forwarded, tunnels } = translated(desired);
  const family = familyOf(desired);
  const uplink = family.uplink.address;
  const readRelayed = (element: NftKey) => readTarget([...element, uplink, 0]);
  const groups = groupTunnels(tunnels, family);
  // TCP notices a host that is down. A UDP client that goes on sending would stay with it for ever.
  const standby = forwarded.filter(({ protocol }) => protocol === "tcp").flatMap((
    { hostPort, standby },
  ) => standby.map((peer) => [PROTOCOLS.tcp, hostPort, 0, markOf(peer)]));
  const wanted = [
    ...portElements(relayedPortsOf(desired)).map(readRelayed),
    ...[...publishedElements(workloads), ...ingressElements(workloads)].map(readTarget),
    ...[
      ...groups.flatMap(({ peers }) => forwardedElements({ workloads, forwarded }, peers)),
      ...standby,
    ]
      .map((element) => readPeer(element, null)),
  ];
  const installed = [
    ...read(RELAYED).map(readRelayed),
    ...[PUBLISHED, INGRESS].flatMap(read).map(readTarget),
    ...groups.flatMap(({ map, local }) => read(map).map((element) => readPeer(element, local))),
  ];
  const stay = new Set(wanted.map(({ text }) => text));
  const gone = new Map(
    installed.filter(({ text }) => !stay.has(text)).map((target) => [target.text, target]),
  );
  const ports = new Set(wanted.map(({ port }) => port));
  return {
    gateway: [...gone.values()].map(({ flows }) => flows),
    // A port that leads to something else keeps its flows to the gateway. Flows to other hosts have that port, too.
    host: [...gone.values()].filter(({ port }) => !ports.has(port))
      .map(({ flows: { protocol, hostPort } }) => ({ protocol, hostPort, target: uplink })),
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
