/**
 * The kernel translates all packets of a flow as it did the first one, and each packet renews the flow. So a client that
 * goes on sending would never meet a changed rule. The flows that a change concerns are ended after it.
 * A crash or a failure can come between the two. Then the former rules are unknown, and each flow is compared with the present ones.
 */
import { IpAddress } from "../../base/mod.ts";
import type { Connection, Flow, NftKey, NftSetId } from "../../lib/netlink/mod.ts";
import { isSamePort } from "../../protocol/mod.ts";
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
  keyOf,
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
  const all = udpHostPorts(desired);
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

/** For each namespace, whether a flow goes a way that the desired rules would not choose. Pure. */
export function findStale(
  desired: DesiredGateway,
  hostAddresses: readonly IpAddress[],
): Readonly<Record<keyof Ended, (flow: Flow) => boolean>> {
  const uplink = familyOf(desired).uplink.address;
  const byPort = Map.groupBy(wantedTargets(desired), ({ port }) => port);
  const targetsOf = (flow: Flow) => byPort.get(`${flow.protocol} ${flow.destinationPort}`) ?? [];
  const isTranslated = ({ answeredBy, destination }: Flow) => !answeredBy.equals(destination);
  const ports = udpHostPorts(desired);
  const lacksRule = (flow: Flow, addresses: readonly IpAddress[]) =>
    flow.protocol === PROTOCOLS.udp && isEnded(flow, { protocol: flow.protocol, ports, addresses });
  return {
    gateway: (flow) => {
      // A flow from a peer has that peer's mark, too. But only a flow from the host may go on to a peer.
      const isRight = targetsOf(flow).some(({ flows, targetPort }) =>
        isEnded(flow, flows) && targetPort === flow.answeredByPort &&
        (flows.mark === undefined || flow.destination.equals(uplink))
      );
      return !isRight && (isTranslated(flow) || lacksRule(flow, [uplink]));
    },
    host: (flow) =>
      isTranslated(flow)
        ? flow.answeredBy.equals(uplink) && targetsOf(flow).length === 0
        : lacksRule(flow, hostAddresses),
  };
}

/** A TCP connection without a translation was refused, or belongs to a former listener of the port. */
function udpHostPorts(desired: DesiredGateway): readonly number[] {
  return portsOf(desired).filter(({ protocol }) => protocol === "udp").map(({ hostPort }) =>
    hostPort
  );
}

/** One of the places to which a port of the host leads. */
interface Target {
  /** Protocol and port of the host, as a key. */
  readonly port: string;
  /** The whole target, as a key. */
  readonly text: string;
  readonly targetPort: number;
  /** The flows that go there. */
  readonly flows: MisledFlows;
}

/** All targets that may keep their flows. */
function wantedTargets(desired: DesiredGateway): readonly Target[] {
  const { workloads, forwarded, tunnels } = translated(desired);
  const family = familyOf(desired);
  const uplink = family.uplink.address;
  const groups = groupTunnels(tunnels, family);
  // TCP notices a host that is down. A UDP client that goes on sending would stay with it for ever.
  const standby = forwarded.filter(({ protocol }) => protocol === "tcp").flatMap((port) =>
    [...port.standby, ...formerPeersOf(desired, port)].map((
      peer,
    ) => [PROTOCOLS.tcp, port.hostPort, 0, markOf(peer)])
  );
  return [
    ...portElements(relayedPortsOf(desired)).map((element) => readRelayed(element, uplink)),
    ...[...publishedElements(workloads), ...keepingFlows({ workloads, forwarded })].map(readTarget),
    ...[
      ...groups.flatMap(({ peers }) => forwardedElements({ workloads, forwarded }, peers)),
      ...standby,
    ]
      .map((element) => readPeer(element, null)),
  ];
}

/** The plain identities of a moved port's peers. An idle connection still has such a mark. */
function formerPeersOf(
  { moved }: DesiredGateway,
  port: DesiredGateway["forwarded"][number],
): readonly string[] {
  if (!moved?.ports.some((one) => isSamePort(one, port))) return [];
  const present = new Set([...port.hosts, ...port.standby]);
  return moved.peers.filter(({ sealed }) => present.has(sealed)).map(({ plain }) => plain);
}

/** As elements of {@linkcode INGRESS}. A workload on standby keeps its TCP connections, and its UDP flows only if no peer serves. */
function keepingFlows(
  { workloads, forwarded }: Pick<DesiredGateway, "workloads" | "forwarded">,
): readonly NftKey[] {
  const atPeers = new Set(forwarded.filter(({ hosts }) => hosts.length > 0).map(keyOf));
  return ingressElements(workloads.map((workload) => ({
    ...workload,
    ports: workload.ports.flatMap((port) => {
      const { isStandby, ...serving } = port;
      return port.protocol === "tcp"
        ? [serving]
        : isStandby && atPeers.has(keyOf(port))
        ? []
        : [port];
    }),
  })));
}

/** Flows that began with rules of the kernel which lead elsewhere from now on, or nowhere. */
function findMisled(read: ReadSet, desired: DesiredGateway): Ended {
  const family = familyOf(desired);
  const uplink = family.uplink.address;
  const groups = groupTunnels(translated(desired).tunnels, family);
  const wanted = wantedTargets(desired);
  const installed = [
    ...read(RELAYED).map((element) => readRelayed(element, uplink)),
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

/** Reads an element of the set of ports at which the agent itself listens. */
function readRelayed(element: NftKey, uplink: IpAddress): Target {
  return readTarget([...element, uplink, Number(element[1])]);
}

/** Reads an element of the map to peers. Flows that come from the peer have its mark too, but go to a workload. */
function readPeer(element: NftKey, local: IpAddress | null): Target {
  const [protocol = 0, hostPort = 0, , mark = 0] = element.map(Number);
  const port = `${protocol} ${hostPort}`;
  return {
    port,
    text: `${port} ${mark}`,
    targetPort: hostPort,
    flows: { protocol, hostPort, target: local, mark },
  };
}

/** Reads an element of one of the two maps to workloads. They differ in what is between port and target. */
function readTarget(element: NftKey): Target {
  const [protocol, hostPort] = element.map(Number);
  const [address, targetPort] = element.slice(-2);
  const port = `${protocol} ${hostPort}`;
  const target = address instanceof IpAddress ? address : null;
  return {
    port,
    text: `${port} ${address} ${targetPort}`,
    targetPort: Number(targetPort),
    flows: { protocol: protocol ?? 0, hostPort: hostPort ?? 0, target },
  };
}
