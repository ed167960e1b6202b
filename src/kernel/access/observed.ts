import type { IpAddress, IpFamily } from "../../base/mod.ts";
import {
  type Connection,
  dumpAddresses,
  dumpLinks,
  dumpNftElements,
  getRoute,
  type InterfaceAddress,
  type Link,
  type Neighbour,
  NetlinkError,
  type NftKey,
  type NftSetId,
  type NftTableId,
  type Route,
} from "../../lib/netlink/mod.ts";
import { isLack } from "./ability.ts";
import type { Host } from "./host.ts";

/** What the kernel has in a namespace, as far as a planner has asked for it. */
export interface ObservedNamespace {
  /** By ifindex. */
  readonly links: ReadonlyMap<number, Link>;
  readonly addresses: readonly InterfaceAddress[];
  readonly routes: readonly Route[];
  readonly neighbours: readonly Neighbour[];
  /** By name, below `/proc/sys`. Those that the kernel lacks are left out. */
  readonly settings: ReadonlyMap<string, string>;
}

/** A namespace that does not exist yet. */
export const NOTHING: ObservedNamespace = {
  links: new Map(),
  addresses: [],
  routes: [],
  neighbours: [],
  settings: new Map(),
};

/** Reads links and their addresses, but not routes and neighbours, which can be very many. */
export function observeLinks(connection: Connection, family: IpFamily): ObservedNamespace {
  const links = byIndex(connection.dump(dumpLinks()));
  return { ...NOTHING, links, addresses: connection.dump(dumpAddresses({ family })) };
}

/** Whether the kernel has IPv6. It has none if it was booted with `ipv6.disable=1`. */
export function hasIpv6(host: Host): boolean {
  const namespace = host.openHostNamespace();
  try {
    return host.readSysctls(namespace, ["net/ipv6/conf/all/disable_ipv6"]).size > 0;
  } finally {
    namespace.close();
  }
}

/** As {@linkcode ObservedNamespace} has them. */
export function byIndex(links: readonly Link[]): ReadonlyMap<number, Link> {
  return new Map(links.map((link) => [link.index, link]));
}

/** The route of a packet to this address; null when there is none. */
export function findRoute(
  connection: Connection,
  destination: IpAddress,
  answer: "packet" | "entry" = "packet",
): Route | null {
  try {
    return connection.get(getRoute({ destination, answer }));
  } catch (error) {
    if (error instanceof NetlinkError) return null;
    throw error;
  }
}

/** The elements of a set of nftables; null when there is no such set. */
export function readElements(
  connection: Connection,
  table: NftTableId,
  set: NftSetId,
): readonly NftKey[] | null {
  try {
    return connection.dump(dumpNftElements(table, set)).flat().map(({ key }) => key);
  } catch (error) {
    if (isLack(error)) return null;
    throw error;
  }
}
