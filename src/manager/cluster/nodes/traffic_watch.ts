import type { Clock, Id } from "../../../base/mod.ts";
import type { PairRate, PeerRate } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";

/** How long hosts report their rates after a client has asked for them. */
const WATCH_MS = 30_000;
/** How long the rates of a report count: a host reports every three seconds. */
const FRESH_MS = 10_000;
/** Maximum number of pairs in an answer. */
const MAX_PAIRS = 1_000;

/** Who talks to whom. Hosts report it only while a client keeps asking, and nothing of it is in the log. */
export class TrafficWatch {
  readonly #clock: Clock;
  readonly #reported = new Map<
    Id,
    { readonly atMs: number; readonly rates: readonly PeerRate[] }
  >();
  #askedAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a client has asked lately. */
  get isWatched(): boolean {
    return this.#clock.monotonicMs() - this.#askedAtMs < WATCH_MS;
  }

  /** Takes the rates of a node's report. */
  take(nodeId: Id, rates: readonly PeerRate[] = []): void {
    if (this.isWatched) this.#reported.set(nodeId, { atMs: this.#clock.monotonicMs(), rates });
    else this.#reported.clear();
  }

  /** The busiest pairs, highest rate first. A host is believed only about itself and a peer on one of its networks. */
  ask(state: Pick<ClusterState, "nodesOfNetwork">): readonly PairRate[] {
    this.#askedAtMs = this.#clock.monotonicMs();
    const membersOf = new Map<Id, ReadonlySet<Id>>();
    const pairs = new Map<string, PairRate>();
    for (const [reporter, { atMs, rates }] of this.#reported) {
      if (this.#askedAtMs - atMs >= FRESH_MS) {
        this.#reported.delete(reporter);
        continue;
      }
      for (const { networkId, nodeId: peer, bytesPerSecond } of rates) {
        const members = membersOf.get(networkId) ?? new Set(state.nodesOfNetwork(networkId));
        membersOf.set(networkId, members);
        if (peer === reporter || !members.has(reporter) || !members.has(peer)) continue;
        const nodeIds: PairRate["nodeIds"] = reporter < peer ? [reporter, peer] : [peer, reporter];
        const key = `${networkId} ${nodeIds}`;
        if (bytesPerSecond > (pairs.get(key)?.bytesPerSecond ?? 0)) {
          pairs.set(key, { networkId, nodeIds, bytesPerSecond });
        }
      }
    }
    return [...pairs.values()].sort((a, b) => b.bytesPerSecond - a.bytesPerSecond)
      .slice(0, MAX_PAIRS);
  }
}
