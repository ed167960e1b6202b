import type { Clock, Id } from "../../../base/mod.ts";
import { claimOfKey, isLaterKey, mayLackLinks } from "../../../lib/ca/mod.ts";
import type {
  CertifyReply,
  CertifyRequest,
  Node,
  NodePrincipal,
  ReclaimRequest,
} from "../../../model/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { RejectedError } from "../rejected_error.ts";
import type { Issuer } from "./issuer.ts";

/**
 * Minimum time between two certificates for a recovering node, because its key alone proves less than a
 * certificate. It is short: a node whose clock is wrong for some seconds recovers then, and again afterwards.
 */
const RECOVERY_INTERVAL_MS = 10_000;

/** Signs new certificates for members, and for hosts that only prove to hold a member's key. */
export class Certifier {
  readonly #log: LeaderLog;
  readonly #issuer: Issuer;
  readonly #clock: Clock;
  readonly #recoveredAtMs = new Map<Id, number>();

  constructor(
    log: LeaderLog,
    issuer: Issuer,
    clock: Clock,
  ) {
    this.#log = log;
    this.#issuer = issuer;
    this.#clock = clock;
  }

  /** @throws {RejectedError} when the request is invalid, or comes too soon */
  async certify(
    principal: NodePrincipal,
    { id, role, certificates }: Node,
    request: CertifyRequest,
  ): Promise<CertifyReply> {
    const { publicKey, spkiHash } = this.#issuer.readRequest(request.csr);
    const isKnown = certificates.some((record) => record.spkiHash === spkiHash);
    const allowRecovery = principal.kind === "recovering" && !isKnown
      ? this.#limitRecovery(id)
      : () => {};
    try {
      const record = await this.#issuer.issueNode(this.#log.state, { id, role, publicKey });
      const { certificate } = await this.#log.commit(principal, {
        kind: "node.certify",
        body: { id, certificate: record },
      });
      return { v: 1, certificate, roots: this.#log.state.authority.roots };
    } catch (error) {
      allowRecovery();
      throw error;
    }
  }

  /**
   * Recognizes a member by a key that descends from one on record.
   *
   * @throws {RejectedError} `not-found` when there is no such member; `csr-rejected` when its links may be too few
   */
  identify({ nodeId, csr, keyLinks }: ReclaimRequest): NodePrincipal {
    const { spkiHash } = this.#issuer.readRequest(csr);
    const records = this.#log.state.nodes.get(nodeId)?.certificates ?? [];
    if (records.some((record) => isLaterKey(keyLinks, record.spkiHash, claimOfKey(spkiHash)))) {
      return { kind: "recovering", id: nodeId };
    }
    // After `not-found`, the host would count as removed and take its networks down.
    if (records.length > 0 && mayLackLinks(keyLinks)) {
      const message = "This host cannot prove that it held its registered key. " +
        "If a backup was restored, the host has renewed its certificate too many times since " +
        "then. Remove the node and join it again";
      throw new RejectedError({ code: "csr-rejected", message });
    }
    const message = "None of this host's current or previous keys belongs to a cluster member";
    throw new RejectedError({ code: "not-found", message });
  }

  /** The node is no longer a member, or has a different role. */
  forget(id: Id): void {
    this.#recoveredAtMs.delete(id);
  }

  /** Counts this attempt. Returns a function that takes the count back when the attempt has failed. */
  #limitRecovery(id: Id): () => void {
    const nowMs = this.#clock.monotonicMs();
    const last = this.#recoveredAtMs.get(id);
    if (last !== undefined && nowMs - last < RECOVERY_INTERVAL_MS) {
      const message = "This node was just issued a new certificate. Try again in ten seconds";
      throw new RejectedError({ code: "recovering-too-often", message });
    }
    this.#recoveredAtMs.set(id, nowMs);
    return () => this.#recoveredAtMs.delete(id);
  }
}
