import type { Clock, Id } from "../../../base/mod.ts";
import type { Node, NodeFacts } from "../../../model/mod.ts";
import { type HostPace, paceOf, QUICK_PACE, sameAddresses } from "../../../protocol/mod.ts";
import type { ClusterState } from "../../state/mod.ts";

/** The fractions of its multiples are spread evenly, however many there are. */
export const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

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
   * own moment in the period. Otherwise nodes that have once answered the same change would report together for ever.
   */
  name(node: Node, facts: NodeFacts): number {
    // Nodes that wait for each other's addresses have to ask at about the same time.
    const pace = sameAddresses(node.facts, facts) ? this.#due({ ...node, facts }) : QUICK_PACE;
    this.#named.set(node.id, pace);
    const { reportMs } = pace;
    if (pace === QUICK_PACE) return reportMs;
    const phaseMs = node.index * GOLDEN_RATIO % 1 * reportMs;
    return Math.ceil(reportMs - (this.#clock.monotonicMs() + phaseMs) % reportMs);
  }

  forget(nodeId: Id): void {
    this.#named.delete(nodeId);
  }

  #due(node: Node): HostPace {
    const { level, nodes } = this.#state();
    return paceOf(node, { level, members: nodes.size });
  }
}
