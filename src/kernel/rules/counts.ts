/** The sets in which the kernel counts connections. They stay in place when rules change, and when the agent restarts. */

import { changesBetween, type Table } from "../../base/mod.ts";
import {
  type Connection,
  deleteNftElements,
  dumpNftElements,
  IPPROTO,
  type NftElement,
  type NftSet,
  type NftSetId,
  type NftTableId,
  type NftType,
} from "../../lib/netlink/mod.ts";
import type { ProjectedEndpoint, RefusedConnections, RuleCounts } from "../../model/mod.ts";
import type { DesiredRules } from "../round/mod.ts";
import { addressesOf, namesOf } from "./groups.ts";

/** Maximum number of kinds of refused connections that the kernel keeps, for each family. */
const MAX_KINDS = 2048;
/** Maximum number of them in {@linkcode RuleCounts}. */
const MAX_LISTED = 1024;

/** Connections that each rule has allowed, by the rule's number. */
export const ALLOWED: NftSetId = { name: "allowed", key: ["mark"] };

/** All connections that no rule has allowed, by family. */
export const REFUSED: NftSetId = { name: "refused", key: ["ether_type"] };

/** The same by source, destination, protocol and port. The kernel adds the elements. */
export const REFUSED_KINDS = {
  4: kindsSet("refused_ip4", "ipv4_addr"),
  6: kindsSet("refused_ip6", "ipv6_addr"),
} as const;

/** A set that counts by two addresses, protocol and port. */
export function kindsSet(name: string, address: NftType): NftSet {
  const key = [address, address, "inet_proto", "inet_service"] as const;
  return { name, key, counting: false, maxElements: MAX_KINDS, elements: [] };
}

/** Reads the counts of a table. @throws {NetlinkError} */
export function readCounts(
  connection: Connection,
  table: NftTableId,
  ruleIds: ReadonlyMap<number, string>,
): RuleCounts {
  const read = (set: NftSetId) => readElements(connection, table, set);
  const allowed = read(ALLOWED).flatMap(({ key: [number], packets }) => {
    const id = ruleIds.get(Number(number));
    return id === undefined || packets === 0n ? [] : [[id, Number(packets)] as const];
  });
  const refused = listKinds(Object.values(REFUSED_KINDS).flatMap(read));
  // Last, so that it has all that is listed.
  const refusedCount = countRefused(connection, table);
  return { allowed: Object.fromEntries(allowed), refused, refusedCount };
}

/** Number of all connections that no rule has allowed. @throws {NetlinkError} */
export function countRefused(connection: Connection, table: NftTableId): number {
  return readElements(connection, table, REFUSED)
    .reduce((sum, { packets }) => sum + Number(packets), 0);
}

/** Deletes the kinds of refused connections that `choose` returns, in each family, and returns them. @throws {NetlinkError} */
export function forgetKinds(
  connection: Connection,
  table: NftTableId,
  choose: (kinds: readonly NftElement[]) => readonly NftElement[],
): readonly NftElement[] {
  const chosen = Object.values(REFUSED_KINDS)
    .map((set) => ({ set, elements: choose(readElements(connection, table, set)) }));
  const requests = chosen.flatMap(({ set, elements }) =>
    deleteNftElements(table, set, elements.map(({ key }) => key))
  );
  if (requests.length > 0) connection.transact(requests);
  return chosen.flatMap(({ elements }) => elements);
}

/**
 * The kinds that have to go so that a set which is nearly full is half empty. Each source keeps its most frequent ones, so a
 * scan of ports does not push out the others.
 */
export function surplusOf(kinds: readonly NftElement[]): readonly NftElement[] {
  if (kinds.length < MAX_KINDS * 3 / 4) return [];
  const seen = new Map<string, number>();
  const ranked = kinds.toSorted((a, b) => Number(b.packets - a.packets)).map((kind) => {
    const source = `${kind.key[0]}`;
    const rank = seen.get(source) ?? 0;
    seen.set(source, rank + 1);
    return { kind, rank };
  });
  return ranked.sort((a, b) => a.rank - b.rank).slice(MAX_KINDS / 2).map(({ kind }) => kind);
}

/** The last endpoint at each address of a network. Counts are by address, and must not pass to a different workload. */
export class Holders {
  /** By IPv4 address. */
  readonly #byAddress = new Map<string, ProjectedEndpoint>();
  /** Addresses that were counted before this agent started. Who had them is not known, unless they are still in use. */
  #unknown: Set<string> | null = null;
  #noted: Table<ProjectedEndpoint> | null = null;

  /**
   * Notes the present endpoints.
   *
   * @param readCounted the addresses that the kernel has counts of; asked only once
   * @returns the addresses that have passed to a different workload
   */
  note(network: DesiredRules, readCounted: () => Iterable<string>): ReadonlySet<string> {
    const isFirst = this.#unknown === null;
    const unknown = this.#unknown ??= new Set(readCounted());
    const passed = new Set<string>();
    const { added } = changesBetween(this.#noted, network.endpoints);
    this.#noted = network.endpoints;
    for (const endpoint of added) {
      const before = this.#byAddress.get(endpoint.ip);
      this.#byAddress.set(endpoint.ip, endpoint);
      if (before !== undefined && isSameWorkload(before, endpoint)) continue;
      const addresses = addressesOf(network, endpoint).map(String);
      const wasCounted = addresses.filter((address) => unknown.delete(address)).length > 0;
      if (before === undefined && (isFirst || !wasCounted)) continue;
      for (const address of addresses) passed.add(address);
    }
    return passed;
  }
}

/** The name decides. Replicas share their aliases, and a container gets them only after its start. */
function isSameWorkload(before: ProjectedEndpoint, now: ProjectedEndpoint): boolean {
  if (before.name !== null) return before.name === now.name;
  const names = namesOf(before).join();
  return before.id === now.id || names !== "" && names === namesOf(now).join();
}

/** The sources and destinations of the refused connections. @throws {NetlinkError} */
export function readCountedAddresses(connection: Connection, table: NftTableId): string[] {
  return Object.values(REFUSED_KINDS).flatMap((set) => readElements(connection, table, set))
    .flatMap(({ key: [source, destination] }) => [`${source}`, `${destination}`]);
}

/** A hash table that the kernel resizes meanwhile may name an element twice. */
export function readElements(
  connection: Connection,
  table: NftTableId,
  set: NftSetId,
): NftElement[] {
  const elements = connection.dump(dumpNftElements(table, set)).flat();
  return [...new Map(elements.map((element) => [element.key.join(" "), element])).values()];
}

/** The most frequent first. Where other protocols have a port, ICMP has its type: such elements are one kind. */
export function listKinds(elements: readonly NftElement[]): readonly RefusedConnections[] {
  const kinds = new Map<string, RefusedConnections>();
  for (const { key: [source, destination, protocol, port], packets } of elements) {
    if (typeof protocol !== "number") continue;
    const hasPort = protocol === IPPROTO.tcp || protocol === IPPROTO.udp;
    const kind = {
      source: `${source}`,
      destination: `${destination}`,
      protocol,
      port: hasPort ? Number(port) : null,
    };
    const key = Object.values(kind).join(" ");
    kinds.set(key, { ...kind, count: Number(packets) + (kinds.get(key)?.count ?? 0) });
  }
  return [...kinds.values()].sort((a, b) => b.count - a.count).slice(0, MAX_LISTED);
}
