import type { Id, IpFamily } from "../../base/mod.ts";
import {
  type Connection,
  dumpAddresses,
  dumpFdb,
  dumpLinks,
  dumpMarkRules,
  dumpNeighbours,
  dumpNftElements,
  dumpRoutes,
  type FdbEntry,
  findLinkAt,
  type InterfaceAddress,
  type Link,
  type MarkRule,
  type Neighbour,
  type NftKey,
  type NftSetId,
  type NftTableId,
  type Request,
  type Route,
  RT_TABLE_MAIN,
} from "../../lib/netlink/mod.ts";
import { isLack, type RangeEnd } from "../access/mod.ts";
import type { TunnelWay } from "./desired.ts";
import type { FirewalldChange } from "./firewalld.ts";
import type { ForeignChange } from "./firewalls.ts";
import { isTunnel, LINK_INDEX, MARK_TABLE, TUNNELS } from "./names.ts";
import type { EndedFlows } from "./step.ts";

/** What matters to the gateway in a namespace. */
export interface FoundNamespace {
  /** By ifindex. */
  readonly links: ReadonlyMap<number, Link>;
  /** As all that follows, of one family. */
  readonly addresses: readonly InterfaceAddress[];
  /** Routes of the main table. Of the host, only its IPv6 route to the gateway. */
  readonly routes: readonly Route[];
  /** Routes of the table of marks; only workloads have some. */
  readonly marks: readonly Route[];
  /** None of the host and of workloads. */
  readonly neighbours: readonly Neighbour[];
  /** By name, below `/proc/sys`. */
  readonly settings: ReadonlyMap<string, string>;
}

/** A namespace at the other end of one of the gateway's links. */
export interface FoundPeer extends FoundNamespace {
  /** An open descriptor of it. */
  readonly fd: number;
  /** Id that it has in the gateway's namespace; null when it has none: then no link connects the two. */
  readonly namespaceId: number | null;
}

/** What the gateway's namespace has only for the tunnels. */
export interface FoundTunnels {
  /** Of all of them. */
  readonly entries: readonly FdbEntry[];
  /** Those by a tunnel to a next router, of all tables. */
  readonly routes: readonly Route[];
  readonly rules: readonly MarkRule[];
}

/** A gateway without tunnels. */
export const NO_TUNNELS: FoundTunnels = { entries: [], routes: [], rules: [] };

/**
 * The ways whose device may exist now, each with the namespace for its socket: see {@linkcode FoundPeer.namespaceId}.
 * An encrypted way is missing until nothing can leave or enter by it in the clear.
 */
export type Underlays = ReadonlyMap<TunnelWay, Pick<FoundPeer, "namespaceId">>;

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
export interface FoundGateway {
  /** Absent: IPv4. */
  readonly family?: IpFamily;
  /** Null when there is none. */
  readonly gateway: FoundNamespace | null;
  readonly tunnels: FoundTunnels;
  readonly underlays: Underlays;
  /** Absent: no encrypted tunnel is desired. */
  readonly rangeEnd?: RangeEnd;
  readonly host: FoundPeer;
  /** By id; without those that are gone, or not there yet. */
  readonly workloads: ReadonlyMap<Id, FoundPeer>;
  /** By id. Absent: none. */
  readonly settled?: Settled["workloads"];
  /** What is to do to the tables of `tables.ts`. */
  readonly rules: { readonly gateway: readonly Request[]; readonly host: readonly Request[] };
  /** What is to do to the chains of other programs. */
  readonly foreignRules: readonly ForeignChange[];
  /** What is to do about firewalld; null when it does not run, or all is right. */
  readonly firewalld: FirewalldChange | null;
  /** Flows that began with rules which are to change, or without those which are to come. */
  readonly ended: { readonly gateway: readonly EndedFlows[]; readonly host: readonly EndedFlows[] };
  /** Names of the host's interfaces that forward packets only for the gateway, or will. */
  readonly opened: readonly string[];
  /** Those that also forward for the host's links on networks. Absent: none. */
  readonly shared?: readonly string[];
}

/** A namespace that does not exist yet. */
export const NOTHING: FoundNamespace = {
  links: new Map(),
  addresses: [],
  routes: [],
  marks: [],
  neighbours: [],
  settings: new Map(),
};

/** Reads the host's namespace, but not its routes and neighbours, which can be very many. */
export function readHost(connection: Connection, family: IpFamily = 4): FoundNamespace {
  const links = byIndex(connection.dump(dumpLinks()));
  return { ...NOTHING, links, addresses: connection.dump(dumpAddresses({ family })) };
}

/** Reads a workload's namespace. */
export function readWorkload(connection: Connection, family: IpFamily): FoundNamespace {
  // The kernel refuses to dump a table that has never had a route.
  const tables = Map.groupBy(connection.dump(dumpRoutes({ family })), ({ table }) => table);
  const [routes = [], marks = []] = [tables.get(RT_TABLE_MAIN), tables.get(MARK_TABLE)];
  return { ...readHost(connection, family), routes, marks };
}

/** Reads the gateway's own namespace, without the links of settled workloads and their routes. */
export function readGateway(
  connection: Connection,
  settled: Settled,
  family: IpFamily,
): FoundNamespace {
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
  const links = otherLinks.flatMap((index) => findLinkAt(connection, index) ?? []);
  const routes = [{ type: "unreachable" } as const, ...links.map(({ index }) => ({ index }))]
    .flatMap((filter) => connection.dump(dumpRoutes({ ...main, ...filter })));
  // The kernel goes through the neighbours of all namespaces for each dump, and only these links have ours.
  const neighbours = links.filter(({ index }) => index > LINK_INDEX || isTunnel(index))
    .flatMap(({ index }) => connection.dump(dumpNeighbours({ family, index })));
  return { ...NOTHING, links: byIndex(links), addresses, routes, neighbours };
}

function byIndex(links: readonly Link[]): ReadonlyMap<number, Link> {
  return new Map(links.map((link) => [link.index, link]));
}

/** Reads what belongs to the tunnels. Routing rules stay when their links are deleted. */
export function readTunnels(
  connection: Connection,
  { links }: FoundNamespace,
  family: IpFamily,
): FoundTunnels {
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

/** The elements of a set of our table; null when there is no such set. */
export function readElements(
  connection: Connection,
  set: NftSetId,
  table: NftTableId,
): readonly NftKey[] | null {
  try {
    return connection.dump(dumpNftElements(table, set)).flat().map(({ key }) => key);
  } catch (error) {
    if (isLack(error)) return null;
    throw error;
  }
}

/** The names in a set of interfaces; null when there is no such set. */
export function readNames(
  connection: Connection,
  table: NftTableId,
  set: NftSetId,
): readonly string[] | null {
  return readElements(connection, set, table)?.map(([name]) => `${name}`) ?? null;
}
