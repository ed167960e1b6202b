import { type Clock, type Id, untilBeatMs } from "../../../base/mod.ts";
import type { Node, NodeFacts } from "../../../model/mod.ts";
import { type HostPace, paceOf, QUICK_PACE, sameAddresses } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";

/** The fractions of its multiples are spread evenly, however many there are. */
export const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/**
 * The time between two groups of slow nodes. The reports and heartbeats of a group share one wake-up of the leader. One that
 * comes alone finds the CPU's caches cold, and costs several times as much.
 */
export const GROUP_MS = 500;

/** The pace that this leader has named to each node. A node is judged by that, even if the cluster has changed since. */
export class Paces {
  readonly #clock: Clock;
  readonly #state: () => Pick<ClusterState, "nodes" | "level">;
  readonly #named = new Map<Id, HostPace>();

  constructor(clock: Clock, state: () => Pick<ClusterState, "nodes" | "level">) {
    this.#clock = clock;
    this.#state = state;
  }

  /** Before a node's first report, it is the pace that the previous leader will have named. */
  of(nodeId: Id): HostPace {
    const node = this.#state().nodes.get(nodeId);
    return this.#named.get(nodeId) ?? (node === undefined ? QUICK_PACE : this.#due(node));
  }

  /**
   * Names the pace of a node that has reported these facts, and returns the time until its next report. Each node has its
   * own group in the period. Otherwise nodes that have once answered the same change would report together for ever.
   */
  name(node: Node, facts: NodeFacts): number {
    // Nodes that wait for each other's addresses have to ask at about the same time.
    const pace = sameAddresses(node.facts, facts) ? this.#due({ ...node, facts }) : QUICK_PACE;
    this.#named.set(node.id, pace);
    const { reportMs } = pace;
    if (pace === QUICK_PACE) return reportMs;
    const groups = Math.floor(reportMs / GROUP_MS);
    const phaseMs = Math.floor(node.index * GOLDEN_RATIO % 1 * groups) * GROUP_MS;
    const monotonicMs = () => this.#clock.monotonicMs() + phaseMs;
    return Math.min(reportMs, untilBeatMs({ monotonicMs }, groups * GROUP_MS));
  }

  forget(nodeId: Id): void {
    this.#named.delete(nodeId);
  }

  #due(node: Node): HostPace {
    const { level, nodes } = this.#state();
    return paceOf(node, { level, members: nodes.size });
  }
}
