import { Cidr, type Id } from "../../../base/mod.ts";
import type { NetworkRoute } from "../../../model/mod.ts";
import { isManagedRoute, isMapped, routersOf } from "../../../protocol/mod.ts";
import { type Ipv4Prefix, PrefixIndex, toIpv4Prefix } from "../networks/prefix_index.ts";

/** Numbers of an IPv4 prefix in canonical text. */
export function ipv4Prefix(text: string): Ipv4Prefix {
  return toIpv4Prefix(Cidr.parse(text));
}

/** A route without its router on this node: the others move up. Null: none is left. */
export function withoutRouter(route: NetworkRoute, nodeId: Id): NetworkRoute | null {
  const [first, ...standbys] = routersOf(route).filter((one) => one.nodeId !== nodeId);
  if (first === undefined) return null;
  const { standbys: _, ...rest } = route;
  const { since: __, ...router } = first;
  return { ...rest, ...router, ...(standbys.length > 0 && { standbys }) };
}

/** The routes of all networks. No two overlap, so a prefix identifies its route. */
export class RouteTable {
  readonly #byPrefix = new Map<string, NetworkRoute>();
  /** By network and by node, each by its lowest address. */
  readonly #byNetwork = new Map<Id, Map<number, NetworkRoute>>();
  readonly #byNode = new Map<Id, Map<number, NetworkRoute>>();
  /** By network: those that people have added, and those that are mapped. */
  readonly #chosen = new Map<Id, Map<number, NetworkRoute>>();
  readonly #mapped = new Map<Id, Map<number, NetworkRoute>>();
  /** The real prefixes. Each is held by the prefixes of its routes. */
  readonly #real = new PrefixIndex();

  /** Oldest first. */
  all(): NetworkRoute[] {
    return [...this.#byPrefix.values()];
  }

  /** Takes an earlier result of {@linkcode RouteTable.all} that has the same routes. */
  restoreOrder(all: readonly NetworkRoute[]): void {
    this.#byPrefix.clear();
    for (const route of all) this.#byPrefix.set(route.prefix, route);
  }

  get(prefix: string): NetworkRoute | undefined {
    return this.#byPrefix.get(prefix);
  }

  countOf(networkId: Id): number {
    return this.#byNetwork.get(networkId)?.size ?? 0;
  }

  /** Of all networks, without those of pods and devices. */
  get chosenCount(): number {
    return this.#chosen.values().reduce((sum, { size }) => sum + size, 0);
  }

  /** The same for one network. */
  chosenCountOf(networkId: Id): number {
    return this.#chosen.get(networkId)?.size ?? 0;
  }

  hasMapped(networkId: Id): boolean {
    return this.#mapped.has(networkId);
  }

  /** A route whose real prefix overlaps this prefix: the same one on every replica. */
  mappedInto(prefix: Ipv4Prefix): NetworkRoute | undefined {
    const found = this.#real.overlap(prefix);
    return found === null ? undefined : this.get(this.#real.holderOf(found) ?? "");
  }

  /** Whether a route of a network begins at this address. */
  beginsAt(networkId: Id, start: number): boolean {
    return this.#byNetwork.get(networkId)?.has(start) === true;
  }

  /** Ascending. */
  ofNetwork(networkId: Id): NetworkRoute[] {
    return ascending(this.#byNetwork.get(networkId));
  }

  /** Those with any router on the node, ascending. */
  ofNode(nodeId: Id): NetworkRoute[] {
    return ascending(this.#byNode.get(nodeId));
  }

  /** Adds a route, or replaces one that has the same prefix and network. */
  put(route: NetworkRoute): void {
    const before = this.#byPrefix.get(route.prefix);
    if (before !== undefined) this.#ungroup(before);
    this.#byPrefix.set(route.prefix, route);
    if (route.to !== undefined) this.#real.add(ipv4Prefix(route.to), route.prefix);
    const { start } = ipv4Prefix(route.prefix);
    for (const [groups, id] of this.#groupsOf(route)) {
      groups.set(id, (groups.get(id) ?? new Map()).set(start, route));
    }
  }

  delete(route: NetworkRoute): void {
    this.#byPrefix.delete(route.prefix);
    this.#ungroup(route);
  }

  #ungroup(route: NetworkRoute): void {
    if (route.to !== undefined) this.#real.remove(ipv4Prefix(route.to), route.prefix);
    const { start } = ipv4Prefix(route.prefix);
    for (const [groups, id] of this.#groupsOf(route)) {
      groups.get(id)?.delete(start);
      if (groups.get(id)?.size === 0) groups.delete(id);
    }
  }

  #groupsOf(route: NetworkRoute) {
    return [
      [this.#byNetwork, route.networkId],
      ...isManagedRoute(route) ? [] : [[this.#chosen, route.networkId] as const],
      ...isMapped(route) ? [[this.#mapped, route.networkId] as const] : [],
      ...routersOf(route).map(({ nodeId }) => [this.#byNode, nodeId] as const),
    ] as const;
  }
}

function ascending(routes: ReadonlyMap<number, NetworkRoute> = new Map()): NetworkRoute[] {
  return [...routes].sort(([left], [right]) => left - right).map(([, route]) => route);
}
