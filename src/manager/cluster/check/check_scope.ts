import type { Id } from "../../../base/mod.ts";
import type { CheckOrder } from "../../../model/mod.ts";
import { isMetered, knowEachOther, siteOf, type Spoke, spokeOf } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";

/** Two hosts, in any order. */
export type NodePair = readonly [Id, Id];

/** Two hosts on one network. */
export interface NetworkPair {
  readonly networkId: Id;
  readonly pair: NodePair;
}

/** The pairs between sites that a check tries. A check wakes its pairs, so it includes only those that it needs. */
export interface FarScope {
  /** All pairs with one of these hosts. */
  readonly nodeIds: readonly Id[];
  /** And these, which may also be within a site. */
  readonly pairs: readonly NodePair[];
}

/** No pair between sites. */
export const NO_FAR_PAIRS: FarScope = { nodeIds: [], pairs: [] };

/** Whether two members are in different sites. */
export function areFar({ nodes }: Pick<ClusterState, "nodes">, one: Id, other: Id): boolean {
  return siteOf(nodes.get(one) ?? {}) !== siteOf(nodes.get(other) ?? {});
}

/** Whether a member is on a metered link. It takes no turns. */
export function isMeteredMember({ nodes }: Pick<ClusterState, "nodes">, nodeId: Id): boolean {
  const node = nodes.get(nodeId);
  return node !== undefined && isMetered(node);
}

/** The same text for both orders of a pair. */
export function pairKey([one, other]: NodePair): string {
  return one < other ? `${one} ${other}` : `${other} ${one}`;
}

/** A key for a pair on a network, independent of the order of its hosts. */
export function networkPairKey({ networkId, pair }: NetworkPair): string {
  return `${networkId} ${pairKey(pair)}`;
}

/** Maximum number of peers with which one host is checked unasked: in its site, and again in other sites. */
export const SAMPLE_PEERS = 32;

/** What decides the sample of a check in a large network. */
export interface Sampling {
  /** Where the sample begins among the hosts, 0 … 1. It differs from check to check, so that in time each pair has its turn. */
  readonly start: number;
  /** Directions with a fault. They are in the sample whatever their number, so that a mended fault disappears. */
  readonly faults: readonly { readonly from: Id; readonly to: Id }[];
  readonly isConnected: (nodeId: Id) => boolean;
}

/** The pairs of one check. They stay as they are if a host changes its site meanwhile. */
export class CheckScope {
  /** The hosts that get an order. */
  readonly participants: readonly Id[];
  readonly #sites: ReadonlyMap<Id, string>;
  readonly #spokes: ReadonlyMap<Id, Spoke>;
  readonly #isOneSite: boolean;
  /** Null: all pairs, also between sites. */
  readonly #nodeIds: ReadonlySet<Id> | null;
  readonly #farIds: ReadonlySet<Id>;
  readonly #farPairs: ReadonlySet<string>;
  /** The peers of each participant, if the check does not try all pairs of its hosts. */
  readonly #sample: ReadonlyMap<Id, ReadonlySet<Id>> | null = null;

  /** @param nodeIds within a site, only pairs with one of these; null: all pairs of the network */
  constructor(
    state: ClusterState,
    networkId: Id,
    nodeIds: readonly Id[] | null,
    far: FarScope,
    sampling: Sampling,
  ) {
    const members = state.nodesOfNetwork(networkId);
    this.#sites = new Map(members.map((id) => [id, siteOf(state.nodes.get(id) ?? {})]));
    this.#spokes = new Map(members.map((id) => [id, spokeOf(state.nodes.get(id))]));
    this.#isOneSite = new Set(this.#sites.values()).size < 2;
    this.#nodeIds = nodeIds === null ? null : new Set(nodeIds);
    this.#farIds = new Set(far.nodeIds);
    this.#farPairs = new Set(far.pairs.map(pairKey));
    const metered = new Set(members.filter((id) => isMeteredMember(state, id)));
    const isPartial = members.length > SAMPLE_PEERS + 1 || metered.size > 0 ||
      far.pairs.some((pair) => !this.isFar(...pair));
    if (nodeIds !== null && isPartial) {
      this.#sample = this.#draw(members, metered, nodeIds, far, sampling);
      this.participants = [...this.#sample.keys()];
      return;
    }
    const named = nodeIds === null ? members : [...nodeIds, ...far.nodeIds, ...far.pairs.flat()];
    const ends = new Set(named);
    this.participants = this.#isOneSite
      ? members
      : members.filter((one) =>
        (ends.has(one) ? members : named).some((other) => this.has(one, other))
      );
  }

  /** Whether the two are in different sites. */
  isFar(one: Id, other: Id): boolean {
    return this.#sites.get(one) !== this.#sites.get(other);
  }

  /** Whether the check tries this pair. */
  has(one: Id, other: Id): boolean {
    if (!this.#isPair(one, other)) return false;
    if (this.#nodeIds === null) return true;
    if (this.#sample !== null) return this.#sample.get(one)?.has(other) === true;
    if (!this.isFar(one, other)) return this.#nodeIds.has(one) || this.#nodeIds.has(other);
    return this.#farIds.has(one) || this.#farIds.has(other) ||
      (this.#farPairs.size > 0 && this.#farPairs.has(pairKey([one, other])));
  }

  /** What one host's order says beyond the common one. A host that its order does not name probes the named hosts. */
  partOf(nodeId: Id): Partial<Pick<CheckOrder, "nodeIds" | "farPeers">> {
    const peers = this.#sample?.get(nodeId);
    // The common order would name hosts of other spokes.
    const named = peers ?? (this.#spokes.get(nodeId) === undefined ? null : this.#nodeIds);
    const near = named && { nodeIds: [...named].filter((id) => !this.isFar(nodeId, id)) };
    if (this.#isOneSite) return { ...near };
    const farPeers = this.participants.filter((id) =>
      this.isFar(nodeId, id) && this.has(nodeId, id)
    );
    return { ...near, ...(farPeers.length > 0 && { farPeers }) };
  }

  /** Whether packets of the network pass between the two. */
  #isPair(one: Id, other: Id): boolean {
    return one !== other && this.#sites.has(one) && this.#sites.has(other) &&
      knowEachOther(this.#spokes.get(one), this.#spokes.get(other));
  }

  /** All hosts of one check take their peers from the same place on, so that few hosts get an order. */
  #draw(
    members: readonly Id[],
    metered: ReadonlySet<Id>,
    nodeIds: readonly Id[],
    far: FarScope,
    { start, faults, isConnected }: Sampling,
  ) {
    const sample = new Map<Id, Set<Id>>();
    const pair = (one: Id, other: Id) => {
      if (!this.#isPair(one, other)) return;
      sample.set(one, (sample.get(one) ?? new Set<Id>()).add(other));
      sample.set(other, (sample.get(other) ?? new Set<Id>()).add(one));
    };
    const first = Math.floor(start * members.length);
    const candidates = [...members.slice(first), ...members.slice(0, first)].filter(isConnected);
    // A host of a spoke has few peers among thousands of candidates.
    const bySpoke = Map.groupBy(candidates, (id) => this.#spokes.get(id));
    const fill = (one: Id, isFar: boolean, count: number) => {
      // A host on a metered link is probed only by one that is new or has changed.
      const isNews = this.#farIds.has(one);
      const spoke = this.#spokes.get(one);
      const among = spoke === undefined ? candidates : bySpoke.get(isFar ? undefined : spoke) ?? [];
      const peers = among.values().filter((id) =>
        this.#isPair(one, id) && this.isFar(one, id) === isFar && (isNews || !metered.has(id))
      );
      for (const other of peers.take(Math.max(0, count))) pair(one, other);
    };
    const faultsFrom = Map.groupBy(faults, ({ from }) => from);
    for (const one of nodeIds) {
      const faulty = (faultsFrom.get(one) ?? []).filter(({ to }) => !this.isFar(one, to));
      for (const { to } of faulty) pair(one, to);
      fill(one, false, SAMPLE_PEERS - faulty.length);
    }
    if (!this.#isOneSite) { for (const one of far.nodeIds) fill(one, true, SAMPLE_PEERS); }
    for (const [one, other] of far.pairs) pair(one, other);
    return sample;
  }
}
