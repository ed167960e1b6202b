import type { CommandBodies, WaitingNumber } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";
import { Confirmations } from "../nodes/confirmations.ts";

/** Maximum length of a list in one command. */
const MAX_FREED = 1024;

/**
 * Tracks which nodes have deleted the SAs of removed networks and nodes. A node confirms this when it
 * reports that it has applied a projection whose `goneUpTo` is not before the revision of the removal:
 * that projection no longer contains them.
 */
export class FreedNumbers extends Confirmations {
  /** Numbers that may be used again, because all nodes that had them have confirmed; null: there are none. */
  free(state: ClusterState): CommandBodies["numbers.free"] | null {
    const free: WaitingNumber[] = [];
    for (const waiting of state.waitingNumbers) {
      const { nodes, revision } = waiting;
      if (nodes.every((nodeId) => this.of(nodeId) >= revision)) free.push(waiting);
      if (free.length === MAX_FREED) break;
    }
    if (free.length === 0) return null;
    const numbers = (kind: WaitingNumber["kind"]) =>
      free.filter((one) => one.kind === kind).map(({ number }) => number);
    return { slots: numbers("slot"), indexes: numbers("index"), upTo: state.revision };
  }
}
