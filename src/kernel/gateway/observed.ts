import type { Id, IpFamily } from "../../base/mod.ts";
import {
  type Connection,
  dumpAddresses,
  dumpFdb,
  dumpLinks,
  dumpMarkRules,
  dumpNeighbours,
  dumpRoutes,
  type FdbEntry,
  findLinkAt,
  type MarkRule,
  NetlinkError,
  type NftTable,
  type Request,
  type Route,
  RT_TABLE_MAIN,
} from "../../lib/netlink/mod.ts";
import {
  byIndex,
  NOTHING,
  type ObservedNamespace,
  observeLinks,
  type RangeEnd,
} from "../access/mod.ts";
import type { HostPlan } from "../host_namespace/mod.ts";
import type { TunnelWay } from "./desired.ts";
import type { Ended } from "./flows.ts";
import { isTunnel, LINK_INDEX, MARK_TABLE, TUNNELS } from "./names.ts";

/** A namespace at the other end of one of the gateway's links. Its routes are of the main table; of the host, only that to the gateway. */
export interface ObservedPeer extends ObservedNamespace {
  /** Routes of the table of marks; only workloads have some. */
  readonly marks: readonly Route[];
  /** An open descriptor of it. */
  readonly fd: number;
  /** Id that it has in the gateway's namespace; null when it has none: then no link connects the two. */
  readonly namespaceId: number | null;
}

/** What the gateway's namespace has only for the tunnels. */
export interface ObservedTunnels {
  /** Of all of them. */
  readonly entries: readonly FdbEntry[];
  /** Those by a tunnel to a next router, of all tables. */
  readonly routes: readonly Route[];
  readonly rules: readonly MarkRule[];
}

/** A gateway without tunnels. */
export const NO_TUNNELS: ObservedTunnels = { entries: [], routes: [], rules: [] };

/**
 * The ways whose device may exist now, each with the namespace for its socket: see {@linkcode ObservedPeer.namespaceId}.
 * An encrypted way is missing until nothing can leave or enter by it in the clear.
 */
export type Underlays = ReadonlyMap<TunnelWay, Pick<ObservedPeer, "namespaceId">>;

/** A workload that is known to be right. */
export interface SettledWorkload {
  /** Ifindex of its link in the gateway. */
  readonly index: number;
  /** Whether it has a default route that does not lead to the gateway. */
  readonly hasOtherWayOut: boolean;
}

/** What need not be read. */
export interface Settled {
  /** By id. */
  readonly workloads: ReadonlyMap<Id, SettledWorkload>;
  /** Ifindexes of all other links that the gateway may have; null: they are not known. */
  readonly otherLinks: readonly number[] | null;
}

/** Everything that matters to the gateway on a host, but what belongs to settled workloads. */
export interface ObservedGateway {
  /** Absent: IPv4. */
  readonly family?: IpFamily;
  /** Null when there is none. */
  readonly gateway: ObservedNamespace | null;
  readonly tunnels: ObservedTunnels;
  readonly underlays: Underlays;
  /** Absent: no encrypted tunnel is desired. */
  readonly rangeEnd?: RangeEnd;
  readonly host: ObservedPeer;
  /** By id; without those that are gone, or not there yet. */
  readonly workloads: ReadonlyMap<Id, ObservedPeer>;
  /** By id. Absent: none. */
  readonly settled?: Settled["workloads"];
  /** The table of `tables.ts`, if the gateway needs it. */
  readonly tables: readonly NftTable[];
  /** What is to do to that table. */
  readonly rules: readonly Request[];
  /** What is to do for the gateway's share in the host's namespace. */
  readonly inHost: HostPlan;
  /** Flows that began with rules which are to change, or without those which are to come. */
  readonly ended: Ended;
}

/** Reads a workload's namespace. */
export function readWorkload(
  connection: Connection,
  family: IpFamily,
): Omit<ObservedPeer, "fd" | "namespaceId"> {
  // The kernel refuses to dump a table that has never had a route.
  const tables = Map.groupBy(connection.dump(dumpRoutes({ family })), ({ table }) => table);
  const [routes = [], marks = []] = [tables.get(RT_TABLE_MAIN), tables.get(MARK_TABLE)];
  return { ...observeLinks(connection, family), routes, marks };
}

/** Reads the gateway's own namespace, without the links of settled workloads and their routes. */
export function readGateway(
  connection: Connection,
  settled: Settled,
  family: IpFamily,
): ObservedNamespace {
  const { workloads, otherLinks } = settled;
  const main = { family, table: RT_TABLE_MAIN } as const;
  const addresses = connection.dump(dumpAddresses({ family }));
  if (otherLinks === null) {
    const left = new Set([...workloads.values()].map(({ index }) => index));
    const isOther = ({ index }: { readonly index: number }) => !left.has(index);
    const links = byIndex(connection.dump(dumpLinks()).filter(isOther));
    const neighbours = connection.dump(dumpNeighbours({ family }));
    const routes = connection.dump(dumpRoutes(main)).filter((one) => one.nextHops.every(isOther));
    return { ...NOTHING, links, addresses, routes, neighbours };
  }
  const routes = [...connection.dump(dumpRoutes({ ...main, type: "unreachable" }))];
  const links = otherLinks.flatMap((index) => {
    const link = findLinkAt(connection, index);
    try {
      if (link !== null) routes.push(...connection.dump(dumpRoutes({ ...main, index })));
      return link ?? [];
    } catch (error) {
      // A workload's namespace may end at any moment, and takes its link along.
      if (error instanceof NetlinkError && error.code === "ENODEV") return [];
      throw error;
    }
  });
  // The kernel goes through the neighbours of all namespaces for each dump, and only these links have ours.
  const neighbours = links.filter(({ index }) => index > LINK_INDEX || isTunnel(index))
    .flatMap(({ index }) => connection.dump(dumpNeighbours({ family, index })));
  return { ...NOTHING, links: byIndex(links), addresses, routes, neighbours };
}

/** Reads what belongs to the tunnels. Routing rules stay when their links are deleted. */
export function readTunnels(
  connection: Connection,
  { links }: ObservedNamespace,
  family: IpFamily,
): ObservedTunnels {
  const indexes = [...links.keys()].filter(isTunnel);
  return {
    rules: connection.dump(dumpMarkRules(family)),
    routes: indexes.flatMap((index) => connection.dump(dumpRoutes({ family, index })))
      .filter(({ nextHops }) => nextHops.some(({ gateway }) => gateway !== null)),
    // Both families share them.
    entries: family === 6 ? [] : indexes.flatMap((index) => connection.dump(dumpFdb({ index }))),
  };
}

/** The port of the sealed tunnel; empty when there is no such device. */
export function readSealedPorts(connection: Connection): readonly number[] {
  const info = findLinkAt(connection, TUNNELS.sealed.index)?.info;
  return info?.kind === "vxlan" ? [info.port] : [];
}
