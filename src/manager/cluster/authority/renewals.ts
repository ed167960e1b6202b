import { type Clock, decodeBase64url, type Id } from "../../../base/mod.ts";
import { digestOfRoots } from "../../../lib/ca/mod.ts";
import type { CredentialsOrder, Node, ReportedCredentials } from "../../../model/mod.ts";
import { isRenewalDue } from "../../state/mod.ts";
import type { LeaderLog } from "../leader_log.ts";

/** Maximum number of workers in a batch. Each costs the leader a signature, two writes and some handshakes. */
export const BATCH_SIZE = 16;
/** How long a batch lasts. It ends by time, so that a node that never renews does not hold up the others. */
export const BATCH_MS = 1_000;
/** Minimum time for which a node reports its new key before the old one is retired: requests are under way. */
const OVERLAP_MS = 2_000;

/**
 * Brings each node's roots and certificate in line with the state, by the answers to its reports. After a renewal
 * that was due, it takes the old key off the record.
 */
export class Renewals {
  readonly #log: LeaderLog;
  readonly #clock: Clock;
  /** The nodes that have had their turn, with the monotonic time at which each first reported its new key. */
  readonly #renewedAtMs = new Map<Id, number | null>();
  #batch = { endMs: -Infinity, size: 0 };
  /** Each report is compared with the digest. */
  #roots: { readonly roots: readonly string[]; readonly digest: string } | null = null;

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
    if (due.length > 0 && hasRenewed && this.#hasOverlapped(id)) {
      await this.#log.commit("leader", { kind: "node.retire-key", body: { id, serial } });
      this.forget(id);
    }
    const renew = due.length > 0 && !hasRenewed && this.#takeTurn(node);
    const { roots } = this.#log.state.authority;
    if (this.#roots?.roots !== roots) {
      this.#roots = { roots, digest: digestOfRoots(roots.map(decodeBase64url)) };
    }
    return renew || rootsDigest !== this.#roots.digest ? { roots, renew } : null;
  }

  /** The node has renewed, or is no longer a member. */
  forget(id: Id): void {
    this.#renewedAtMs.delete(id);
  }

  #hasOverlapped(id: Id): boolean {
    const nowMs = this.#clock.monotonicMs();
    const sinceMs = this.#renewedAtMs.get(id) ?? nowMs;
    this.#renewedAtMs.set(id, sinceMs);
    return nowMs - sinceMs >= OVERLAP_MS;
  }

  /** Managers never wait: a host with a new token trusts only the new root. */
  #takeTurn({ id, role }: Node): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#batch.endMs) this.#batch = { endMs: nowMs + BATCH_MS, size: 0 };
    if (role === "worker" && !this.#renewedAtMs.has(id) && this.#batch.size++ >= BATCH_SIZE) {
      return false;
    }
    this.#renewedAtMs.set(id, null);
    return true;
  }
}
