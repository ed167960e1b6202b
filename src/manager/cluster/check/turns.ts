/** Chooses the pairs of routine checks, so that a host's share does not grow with its peers or networks. Pure. */
import { type Id, present } from "../../../base/mod.ts";
import { GOLDEN_RATIO } from "../nodes/paces.ts";
import { type NetworkPair, networkPairKey } from "./check_scope.ts";

/** Maximum number of pairs of one group in a turn. A larger ring takes several turns. */
const PAIRS_PER_GROUP = 32;
/** Number of hosts at which a turn is full. Each costs the leader an order and two reports. */
const HOSTS_PER_TURN = 200;
/** Maximum number of pairs in a turn for a host whose peers have no other partner: all of a site of 26. */
const MAX_PAIRS_PER_HOST = 25;
/** Maximum number of pairs of one host in a turn between sites. */
const FAR_PAIRS_PER_HOST = 6;

/** The hosts of one site that take turns on one network. */
export interface TurnGroup {
  readonly networkId: Id;
  readonly site: string;
  readonly isEncrypted: boolean;
  /** At least two, in a stable order. */
  readonly nodeIds: readonly Id[];
}

interface Progress {
  /** The last turn that the group took. */
  turn: number;
  /** Its position in the sequence of {@linkcode ringPairs}. */
  step: number;
}

/**
 * Turns within sites. A group's hosts form a ring, and each checks its two neighbours at a distance that grows with every turn.
 * So `n` hosts cover all their pairs in `n / 2` turns. Groups that share a host take different turns.
 *
 * A firewall can block ESP and pass VXLAN, or the reverse. So no host of a small group misses two turns in a row of either transport.
 */
export class NearTurns {
  #turn = 0;
  #progress = new Map<string, Progress>();
  /** What the last turn left out, by {@linkcode transportKey}. */
  #missed: ReadonlySet<string> = new Set();

  /** The pairs of the next turn, without those that `isEligible` rejects. */
  next(
    groups: readonly TurnGroup[],
    isEligible: (pair: NetworkPair) => boolean,
  ): readonly NetworkPair[] {
    this.#turn++;
    const turn = new Turn();
    const queue = this.#queue(groups);
    for (const { group, progress } of queue) {
      if (turn.isFull) break;
      const pairs = ringPairs(group, progress.step).filter(isEligible);
      if (pairs.some(({ pair }) => pair.some((id) => turn.loadOf(id) > 0))) continue;
      for (const pair of pairs) turn.add(group, pair);
      progress.turn = this.#turn;
      progress.step++;
    }
    this.#addOverdue(turn, queue.map(({ group }) => group), isEligible);
    return turn.pairs;
  }

  /** The transports alternate in going first. Within each, the group that has waited longest does. */
  #queue(groups: readonly TurnGroup[]): readonly { group: TurnGroup; progress: Progress }[] {
    const before = this.#progress;
    this.#progress = new Map();
    const rank = ({ isEncrypted }: TurnGroup): number => (this.#turn + Number(isEncrypted)) % 2;
    return groups.map((group, at) => {
      const key = `${group.networkId} ${group.site}`;
      // Networks of the same hosts start at different distances, which finds a fault common to them sooner.
      const step = Math.floor(at * GOLDEN_RATIO % 1 * group.nodeIds.length / 2);
      const progress = before.get(key) ?? { turn: this.#turn - 1, step };
      this.#progress.set(key, progress);
      return { group, progress };
    }).sort((a, b) => rank(a.group) - rank(b.group) || a.progress.turn - b.progress.turn);
  }

  /** Pairs each host that would miss its second turn with its least loaded peer. */
  #addOverdue(
    turn: Turn,
    groups: readonly TurnGroup[],
    isEligible: (pair: NetworkPair) => boolean,
  ): void {
    const memberships = Map.groupBy(
      groups.filter(({ nodeIds }) => nodeIds.length <= PAIRS_PER_GROUP)
        .flatMap((group) => group.nodeIds.map((nodeId) => ({ group, nodeId }))),
      ({ group, nodeId }) => transportKey(group, nodeId),
    );
    for (const [key, own] of memberships) {
      if (turn.isFull) break;
      if (turn.covered.has(key) || !this.#missed.has(key)) continue;
      let best: { group: TurnGroup; pair: NetworkPair; load: number } | undefined;
      for (const { group, nodeId } of own) {
        for (const peer of group.nodeIds) {
          const load = turn.loadOf(peer);
          if (peer === nodeId || load >= (best?.load ?? MAX_PAIRS_PER_HOST)) continue;
          const pair: NetworkPair = { networkId: group.networkId, pair: [nodeId, peer] };
          if (isEligible(pair)) best = { group, pair, load };
        }
      }
      if (best !== undefined) turn.add(best.group, best.pair);
    }
    this.#missed = new Set(memberships.keys()).difference(turn.covered);
  }
}

/** Turns between sites. The pairs that have waited longest go first. */
export class FarTurns {
  #turn = 0;
  /** By {@linkcode networkPairKey}. */
  #lastTurns = new Map<string, number>();

  /** The candidates that take the next turn. */
  next(candidates: readonly NetworkPair[]): readonly NetworkPair[] {
    const queue = candidates.map((candidate) => {
      const key = networkPairKey(candidate);
      return { candidate, key, turn: this.#lastTurns.get(key) ?? this.#turn };
    }).sort((a, b) => a.turn - b.turn);
    this.#turn++;
    this.#lastTurns = new Map();
    const loads = new Map<Id, number>();
    const chosen: NetworkPair[] = [];
    for (const { candidate, key, turn } of queue) {
      const fits = candidate.pair.every((id) => (loads.get(id) ?? 0) < FAR_PAIRS_PER_HOST);
      this.#lastTurns.set(key, fits ? this.#turn : turn);
      if (!fits) continue;
      for (const id of candidate.pair) loads.set(id, (loads.get(id) ?? 0) + 1);
      chosen.push(candidate);
    }
    return chosen;
  }
}

/** The pairs chosen so far. */
class Turn {
  readonly pairs: NetworkPair[] = [];
  /** By {@linkcode transportKey}. */
  readonly covered = new Set<string>();
  readonly #loads = new Map<Id, number>();

  get isFull(): boolean {
    return this.#loads.size >= HOSTS_PER_TURN;
  }

  loadOf(nodeId: Id): number {
    return this.#loads.get(nodeId) ?? 0;
  }

  add(group: TurnGroup, chosen: NetworkPair): void {
    this.pairs.push(chosen);
    for (const nodeId of chosen.pair) {
      this.#loads.set(nodeId, this.loadOf(nodeId) + 1);
      this.covered.add(transportKey(group, nodeId));
    }
  }
}

function transportKey({ isEncrypted }: TurnGroup, nodeId: Id): string {
  return `${nodeId} ${isEncrypted ? "esp" : "vxlan"}`;
}

function ringPairs({ networkId, nodeIds }: TurnGroup, step: number): readonly NetworkPair[] {
  const { length } = nodeIds;
  const slices = Math.ceil(length / PAIRS_PER_GROUP);
  const distance = 1 + Math.floor(step / slices) % Math.floor(length / 2);
  const first = step % slices * PAIRS_PER_GROUP;
  // Halfway around the ring, both neighbours are the same host.
  const end = Math.min(first + PAIRS_PER_GROUP, 2 * distance === length ? distance : length);
  return nodeIds.slice(first, end).map((nodeId, at) => ({
    networkId,
    pair: [nodeId, present(nodeIds[(first + at + distance) % length], "a neighbour")],
  }));
}
