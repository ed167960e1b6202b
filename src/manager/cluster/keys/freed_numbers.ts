import type { Id } from "../../../base/mod.ts";
import type { CommandBodies, WaitingNumber } from "../../../model/mod.ts";
import type { ClusterState } from "../../state/mod.ts";

/** Maximum number of digests kept for a node: the last two projections, and those of a second stream. */
const KEPT_DIGESTS = 8;
/** Maximum length of a list in one command. */
const MAX_FREED = 1024;

/**
 * Tracks which nodes have deleted the SAs of removed networks and nodes. A node confirms this when it
 * reports that it has applied a projection whose `goneUpTo` is not before the revision of the removal:
 * that projection no longer contains them.
 */
export class FreedNumbers {
  /** `goneUpTo` of the projections that were last sent to each node, by digest. */
  readonly #sent = new Map<Id, Map<string, number>>();
  readonly #applied = new Map<Id, number>();

  /** A projection is sent. */
  sent(nodeId: Id, digest: string, goneUpTo: number): void {
    const ofNode = this.#sent.get(nodeId) ?? new Map<string, number>();
    this.#sent.set(nodeId, ofNode);
    // Insert it again, as the newest.
    ofNode.delete(digest);
    ofNode.set(digest, goneUpTo);
    for (const oldest of ofNode.keys()) {
      if (ofNode.size <= KEPT_DIGESTS) break;
      ofNode.delete(oldest);
    }
  }

  /** The node's kernel has all of this projection. Returns whether that is news. */
  applied(nodeId: Id, digest: string | null): boolean {
    const goneUpTo = digest === null ? undefined : this.#sent.get(nodeId)?.get(digest);
    if (goneUpTo === undefined || goneUpTo <= (this.#applied.get(nodeId) ?? 0)) return false;
    this.#applied.set(nodeId, goneUpTo);
    return true;
  }

  /** The node is no longer a member. */
  forget(nodeId: Id): void {
    this.#sent.delete(nodeId);
    this.#applied.delete(nodeId);
  }

  /** Numbers that may be used again, because all nodes that had them have confirmed; null: there are none. */
  free(state: ClusterState): CommandBodies["numbers.free"] | null {
    const free: WaitingNumber[] = [];
    for (const waiting of state.waitingNumbers) {
      const { nodes, revision } = waiting;
      if (nodes.every((nodeId) => (this.#applied.get(nodeId) ?? 0) >= revision)) free.push(waiting);
      if (free.length === MAX_FREED) break;
    }
    if (free.length === 0) return null;
    const numbers = (kind: WaitingNumber["kind"]) =>
      free.filter((one) => one.kind === kind).map(({ number }) => number);
    return { slots: numbers("slot"), indexes: numbers("index"), upTo: state.revision };
  }
}
