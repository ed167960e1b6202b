import type { Clock, Id } from "../../../base/mod.ts";
import type { NetworkRate, NodeReport, PairRate } from "../../../model/mod.ts";
import { type HostPace, QUICK_PACE } from "../../../protocol/mod.ts";
import type { TrafficView } from "../../../protocol/schema/mod.ts";
import type { ClusterState } from "../../state/mod.ts";

/** How long hosts report their rates after a client has asked for them. */
const WATCH_MS = 30_000;
/** Maximum number of pairs in an answer, and of plain networks. */
const MAX_RATES = 1_000;

type Rates = Pick<NodeReport, "peerRates" | "plainRates">;
type IsMember = (networkId: Id, nodeId: Id) => boolean;

/**
 * Traffic rates between hosts. Hosts measure and report them only while a client keeps asking, and they are never in the log.
 * Each host then reports its 16 busiest peers, and the 16 busiest of its first 256 plain networks.
 */
export class TrafficWatch {
  readonly #clock: Clock;
  readonly #reported = new Map<Id, Rates & { readonly staleAtMs: number }>();
  #askedAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a client has asked lately. */
  get isWatched(): boolean {
    return this.#clock.monotonicMs() - this.#askedAtMs < WATCH_MS;
  }

  /** Takes the rates of a node's report. They count until the node is silent. */
  take(nodeId: Id, { peerRates, plainRates }: Rates, pace: HostPace = QUICK_PACE): void {
    const staleAtMs = this.#clock.monotonicMs() + pace.silenceMs;
    if (this.isWatched) this.#reported.set(nodeId, { staleAtMs, peerRates, plainRates });
    else this.#reported.clear();
  }

  /** The highest rates first. A host is believed only about itself and a peer on one of its networks. */
  ask(state: Pick<ClusterState, "nodesOfNetwork">): Required<TrafficView> {
    this.#askedAtMs = this.#clock.monotonicMs();
    for (const [reporter, { staleAtMs }] of this.#reported) {
      if (this.#askedAtMs >= staleAtMs) this.#reported.delete(reporter);
    }
    const membersOf = new Map<Id, ReadonlySet<Id>>();
    const isMember: IsMember = (networkId, nodeId) => {
      const members = membersOf.get(networkId) ?? new Set(state.nodesOfNetwork(networkId));
      membersOf.set(networkId, members);
      return members.has(nodeId);
    };
    return { items: busiest(this.#pairs(isMember)), plainNetworks: busiest(this.#plain(isMember)) };
  }

  #pairs(isMember: IsMember): PairRate[] {
    const pairs = new Map<string, PairRate>();
    for (const [reporter, { peerRates = [] }] of this.#reported) {
      for (const { networkId, nodeId: peer, bytesPerSecond } of peerRates) {
        if (peer === reporter || !isMember(networkId, reporter) || !isMember(networkId, peer)) {
          continue;
        }
        const nodeIds: PairRate["nodeIds"] = reporter < peer ? [reporter, peer] : [peer, reporter];
        const key = `${networkId} ${nodeIds}`;
        if (bytesPerSecond > (pairs.get(key)?.bytesPerSecond ?? 0)) {
          pairs.set(key, { networkId, nodeIds, bytesPerSecond });
        }
      }
    }
    return [...pairs.values()];
  }

  /** What one host sends, a different one receives. So both sums are equal if all hosts report. */
  #plain(isMember: IsMember): NetworkRate[] {
    const all = [...this.#reported]
      .flatMap(([nodeId, { plainRates = [] }]) => plainRates.map((rate) => ({ ...rate, nodeId })))
      .filter(({ networkId, nodeId }) => isMember(networkId, nodeId));
    return [...Map.groupBy(all, ({ networkId }) => networkId)].map(([networkId, rates]) => {
      const sent = rates.reduce((sum, rate) => sum + rate.sentBytesPerSecond, 0);
      const received = rates.reduce((sum, rate) => sum + rate.receivedBytesPerSecond, 0);
      return {
        networkId,
        nodeIds: [...new Set(rates.map(({ nodeId }) => nodeId))].sort(),
        bytesPerSecond: Math.min(Math.max(sent, received), Number.MAX_SAFE_INTEGER),
      };
    });
  }
}

function busiest<Rate extends PairRate | NetworkRate>(rates: Rate[]): Rate[] {
  return rates.sort((a, b) => b.bytesPerSecond - a.bytesPerSecond).slice(0, MAX_RATES);
}
