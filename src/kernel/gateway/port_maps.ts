/** The maps of the gateway's table that say where ports of the host lead. */
import { IpAddress } from "../../base/mod.ts";
import {
  type NftKey,
  type NftRule,
  type NftSetId,
  type NftStatement,
  packetField,
} from "../../lib/netlink/mod.ts";
import type { OpenPorts, PublishedPort } from "../../model/mod.ts";
import type { HostPort } from "../access/mod.ts";
import type {
  DesiredGateway,
  DesiredTunnel,
  ForwardedPort,
  GatewayWorkload,
  WorkloadPort,
} from "./desired.ts";
import { type Family, identityIn } from "./families/family.ts";
import { markOf } from "./names.ts";

/** The kernel's numbers. */
export const PROTOCOLS: Readonly<Record<PublishedPort["protocol"], number>> = { tcp: 6, udp: 17 };

/** The packet goes to one of these ports. */
export function toPorts({ protocol, first, last }: OpenPorts): NftRule {
  const { l4proto, thDport } = packetField;
  return [
    { field: l4proto, is: PROTOCOLS[protocol] },
    first === last ? { field: thDport, is: first } : { field: thDport, within: [first, last] },
  ];
}

/** The map from ports of the host to ports of workloads. */
export const PUBLISHED: NftSetId = {
  name: "published",
  key: ["inet_proto", "inet_service"],
  data: ["ipv4_addr", "inet_service"],
};

/** Maximum number of targets of a port. It is a multiple of each number from 1 to 6: up to six targets get equal shares. */
export const BUCKETS = 60;

/** With this bit, a bucket of a TCP port leads to a different host than without it. */
export const OTHER_HOST = 64;

/** Puts a random bucket into the packet's mark. */
export const CHOOSE_BUCKET: NftStatement = {
  set: packetField.metaMark,
  to: { randomBelow: BUCKETS },
};

/** The key of the next three maps. Each port in mode `ingress` has {@linkcode BUCKETS} buckets, which its targets share. */
export const PORT_AND_BUCKET = [packetField.l4proto, packetField.thDport, packetField.metaMark];

/** The map to the marks of peers on the plain way. It lacks the buckets that are the share of this host's own workloads. */
export const FORWARDED: NftSetId = {
  name: "forwarded",
  key: ["inet_proto", "inet_service", "mark"],
  data: ["mark"],
};

/** The same for the peers on the encrypted ways, to which this host has a different identity. */
export const FORWARDED_IN_ESP: NftSetId = { ...FORWARDED, name: "forwarded_in_esp" };

/** The map to workloads of this host, for connections that do not go on to a peer. */
export const INGRESS: NftSetId = {
  name: "ingress",
  key: ["inet_proto", "inet_service", "mark"],
  data: ["ipv4_addr", "inet_service"],
};

/** The elements of {@linkcode PUBLISHED}. */
export function publishedElements(workloads: readonly GatewayWorkload[]): readonly NftKey[] {
  return workloads.flatMap(({ ports }) =>
    once(ports.filter(({ mode }) => mode === "host")).map(({ protocol, hostPort, ip, port }) => [
      PROTOCOLS[protocol],
      hostPort,
      IpAddress.parse(ip),
      port,
    ])
  );
}

/** The elements of {@linkcode INGRESS}. */
export function ingressElements(workloads: readonly GatewayWorkload[]): readonly NftKey[] {
  return [...groupByPort(workloads).values()].flatMap((sharing) =>
    shareBuckets(sharing.some(isServing) ? sharing.filter(isServing) : sharing).map((
      { protocol, hostPort, ip, port },
      bucket,
    ) => [PROTOCOLS[protocol], hostPort, bucket, IpAddress.parse(ip), port])
  );
}

/** The tunnels on which this host has one identity, with the map to their peers. */
export interface TunnelGroup {
  /** {@linkcode FORWARDED} or {@linkcode FORWARDED_IN_ESP}. */
  readonly map: NftSetId;
  /** Name of the map from the identities of their peers to marks. */
  readonly peersName: string;
  /** Empty when none of them is desired. */
  readonly tunnels: readonly DesiredTunnel[];
  /** This host's identity; null without tunnels. */
  readonly local: IpAddress | null;
  /** Identities of their peers. */
  readonly peers: ReadonlySet<string>;
}

/** The group of the plain tunnel, and that of the encrypted ones. */
export function groupTunnels(
  all: readonly DesiredTunnel[],
  family: Family,
): readonly TunnelGroup[] {
  const group = (map: NftSetId, peersName: string, tunnels: readonly DesiredTunnel[]) => ({
    map,
    peersName,
    tunnels,
    local: tunnels[0] === undefined ? null : identityIn(family, tunnels[0].local.identity),
    peers: new Set(tunnels.flatMap(({ peers }) => peers.map(({ identity }) => identity))),
  });
  return [
    group(FORWARDED, "peers", all.filter(({ way }) => way === "plain")),
    group(FORWARDED_IN_ESP, "peers_in_esp", all.filter(({ way }) => way !== "plain")),
  ];
}

/** The elements of the map to these peers. */
export function forwardedElements(
  desired: Pick<DesiredGateway, "workloads" | "forwarded">,
  peers: ReadonlySet<string>,
): readonly NftKey[] {
  return targetsOf(desired).flatMap(({ port, targets, hasSecondChoice }) => {
    const elementOf = (bucket: number, peer: string | null | undefined): NftKey[] =>
      peer && peers.has(peer)
        ? [[PROTOCOLS[port.protocol], port.hostPort, bucket, markOf(peer)]]
        : [];
    return shareBuckets(targets).flatMap((target, bucket) => {
      const at = bucket % targets.length;
      const next = [...targets.slice(at), ...targets].find((one) => one !== target);
      return [
        ...elementOf(bucket, target),
        ...hasSecondChoice ? elementOf(bucket | OTHER_HOST, next) : [],
      ];
    });
  });
}

/** The ports that lead to peers. Their targets are the identities of those, and null for each workload of this host. */
export function targetsOf(
  { workloads, forwarded }: Pick<DesiredGateway, "workloads" | "forwarded">,
): readonly {
  readonly port: ForwardedPort;
  readonly targets: readonly (string | null)[];
  readonly hasSecondChoice: boolean;
}[] {
  const own = groupByPort(workloads);
  return once(forwarded).filter(({ hosts }) => hosts.length > 0).map((port) => {
    const targets = [
      ...own.get(keyOf(port))?.filter(isServing).map(() => null) ?? [],
      ...port.hosts,
    ];
    return { port, targets, hasSecondChoice: port.protocol === "tcp" && new Set(targets).size > 1 };
  });
}

function isServing({ isStandby }: WorkloadPort): boolean {
  return isStandby !== true;
}

/** The target of each bucket. */
function shareBuckets<Target>(targets: readonly Target[]): readonly Target[] {
  return Array.from({ length: Math.ceil(BUCKETS / targets.length) }, () => targets).flat(1).slice(
    0,
    BUCKETS,
  );
}

function groupByPort(
  workloads: readonly GatewayWorkload[],
): ReadonlyMap<string, readonly WorkloadPort[]> {
  const ports = workloads.flatMap(({ ports }) =>
    once(ports.filter(({ mode }) => mode === "ingress"))
  );
  return Map.groupBy(ports, keyOf);
}

/** A port that is relayed for IPv6 clients may be there for IPv4 clients, too. Both lead to the same. */
function once<Port extends HostPort & { readonly ip?: string }>(
  ports: readonly Port[],
): readonly Port[] {
  return [...new Map(ports.map((port) => [`${keyOf(port)} ${port.ip}`, port])).values()];
}

/** The elements of a set of protocols and ports. */
export function portElements(ports: readonly HostPort[]): readonly NftKey[] {
  const byKey = new Map(ports.map((port) => [keyOf(port), port]));
  return [...byKey.values()].map(({ protocol, hostPort }) => [PROTOCOLS[protocol], hostPort]);
}

/** Equal for ports that the gateway cannot tell apart. */
export function keyOf({ protocol, hostPort }: HostPort): string {
  return `${protocol} ${hostPort}`;
}
