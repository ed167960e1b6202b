import { type Clock, decodeBase64url, type Id } from "../../base/mod.ts";
import { digestOfRoots } from "../../ca/mod.ts";
import type { CredentialsOrder, Node, ReportedCredentials } from "../../model/mod.ts";
import { isRenewalDue } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";

/** Maximum number of workers in a batch. Each costs the leader a signature, two writes and some handshakes. */
export const BATCH_SIZE = 16;
/** How long a batch lasts. It ends by time, so that a node that never renews does not hold up the others. */
export const BATCH_MS = 1_000;
/** Minimum time from the order until the old key is retired. The node replaces its connections meanwhile. */
const OVERLAP_MS = 1_000;

/**
 * Brings each node's roots and certificate in line with the state, by the answers to its reports. After a renewal
 * that was due, it takes the old key off the record.
 */
export class Renewals {
  readonly #log: LeaderLog;
  readonly #clock: Clock;
  /** Monotonic time at which each node was last told to renew. */
  readonly #orderedAtMs = new Map<Id, number>();
  #batch = { endMs: -Infinity, size: 0 };

  constructor(log: LeaderLog, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  /** What the node has to do; null: nothing. */
  async take(
    node: Node,
    { serial, rootsDigest }: ReportedCredentials,
  ): Promise<CredentialsOrder | null> {
    const { id, certificates } = node;
    const due = certificates.filter((record) => isRenewalDue(record, this.#log.state.rootHistory));
    const [newest] = certificates;
    // The answer with the newest certificate may have been lost. Then the node has to ask again.
    const hasRenewed = newest?.serial === serial && !due.includes(newest);
    const sinceOrderMs = this.#clock.monotonicMs() - (this.#orderedAtMs.get(id) ?? -Infinity);
    if (due.length > 0 && hasRenewed && sinceOrderMs >= OVERLAP_MS) {
      await this.#log.commit("leader", { kind: "node.retire-key", body: { id, serial } });
      this.forget(id);
    }
    const renew = due.length > 0 && !hasRenewed && this.#takeTurn(node);
    const { roots } = this.#log.state.authority;
    return renew || rootsDigest !== digestOfRoots(roots.map(decodeBase64url))
      ? { roots, renew }
      : null;
  }

  /** The node has renewed, or is no longer a member. */
  forget(id: Id): void {
    this.#orderedAtMs.delete(id);
  }

  /** Managers never wait: a host with a new token trusts only the new root. */
  #takeTurn({ id, role }: Node): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#batch.endMs) this.#batch = { endMs: nowMs + BATCH_MS, size: 0 };
    if (role === "worker" && !this.#orderedAtMs.has(id) && this.#batch.size++ >= BATCH_SIZE) {
      return false;
    }
    this.#orderedAtMs.set(id, nowMs);
    return true;
  }
}
