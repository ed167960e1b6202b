import type { Id } from "../../../base/mod.ts";
import type { NodeReport } from "../../../model/mod.ts";

/** Maximum number of digests kept for a node: the last two projections, and those of a second stream. */
const KEPT_DIGESTS = 8;

/** Up to which revision each node has applied something. A projection stands for a revision, and a report names its digest. */
export class Confirmations {
  readonly #sent = new Map<Id, Map<string, number>>();
  readonly #applied = new Map<Id, number>();

  /** 0: the node has confirmed nothing to this leader. */
  of(nodeId: Id): number {
    return this.#applied.get(nodeId) ?? 0;
  }

  /** A projection is sent. */
  sent(nodeId: Id, digest: string, revision: number): void {
    const ofNode = this.#sent.get(nodeId) ?? new Map<string, number>();
    this.#sent.set(nodeId, ofNode);
    // Insert it again, as the newest.
    ofNode.delete(digest);
    ofNode.set(digest, revision);
    for (const oldest of ofNode.keys()) {
      if (ofNode.size <= KEPT_DIGESTS) break;
      ofNode.delete(oldest);
    }
  }

  /** The node's kernel has all of this projection. Returns whether that is news. */
  applied(nodeId: Id, digest: string | null): boolean {
    const revision = digest === null ? undefined : this.#sent.get(nodeId)?.get(digest);
    if (revision === undefined || revision <= (this.#applied.get(nodeId) ?? 0)) return false;
    this.#applied.set(nodeId, revision);
    return true;
  }

  /** The node is no longer a member. */
  forget(nodeId: Id): void {
    this.#sent.delete(nodeId);
    this.#applied.delete(nodeId);
  }
}

/** Whether a host's disk has each urgent change that its kernel has. Otherwise it has a fault. A first report has no faults yet. */
export function isKeptOnDisk({ hostFaults }: Pick<NodeReport, "hostFaults">): boolean {
  return hostFaults?.every(({ code }) => code !== "projection-not-kept") ?? false;
}
