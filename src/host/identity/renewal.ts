import { X509Certificate } from "node:crypto";
import {
  Backoff,
  type Bytes,
  decodeBase64url,
  encodeBase64url,
  equalBytes,
  isObject,
  messageOf,
  plainTime,
  type Random,
  RepeatingTask,
} from "../../base/mod.ts";
import {
  certificateToPem,
  createKeyAndCsr,
  digestOfRoots,
  renewalTime,
  type Trust,
  verifyPeer,
} from "../../lib/ca/mod.ts";
import type { TlsIdentity } from "../../lib/tls/mod.ts";
import type {
  ClockSkew,
  CredentialsOrder,
  KnownFault,
  ReportedCredentials,
} from "../../model/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";
import type { MembershipAnswer } from "../leader/projection_stream.ts";
import {
  askForCertificate,
  type CertificateSources,
  parseReply,
  saysRemoved,
} from "./certificate_request.ts";
import type { PendingKey } from "./identity.ts";
import { reclaim, type RestoredLeader } from "./reclaim.ts";

/** Maximum number of roots that unconfirmed leaders can pile up. */
const MAX_ROOTS = 64;
const RETRY_PAUSES = { firstMs: 1_000, longestMs: 60_000 };
/** Minimum number of failures in a row that make a fault. Fewer are normal while the leader changes. */
const FAILURES_OF_FAULT = 3;
/** How long the fault outlasts the last failure. A leader may stop asking for a renewal, and then none follows. */
const FAULT_KEPT_MS = 600_000;
/**
 * How often to compare the certificate's dates with the wall clock. The clock may be set at any time, and no
 * timer notices that.
 */
const LOOK_INTERVAL_MS = 2_000;

/** Ports and callbacks of {@linkcode Renewal}. */
export interface RenewalOptions extends CertificateSources {
  readonly random: Random;
  /** How this host's clock differs from the leader's. */
  readonly skew: () => ClockSkew;
  /** The new key and certificate are on disk: use them from now on. */
  readonly onRenewed: (identity: TlsIdentity, trust: Trust) => void;
  /** Different roots are on disk: trust only them from now on. */
  readonly onRoots: (trust: Trust) => void;
}

interface Validity {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

/**
 * Renews the node's certificate with a new key, at a random moment between 50 and 80 % of its life, so that
 * the nodes of a cluster do not all renew at once. A certificate that is not valid yet is renewed at once:
 * the issuer's clock was ahead. A failed renewal is tried again. The node can still ask after its certificate
 * has expired, because the cluster has its key on record.
 */
export class Renewal {
  readonly #options: RenewalOptions;
  readonly #looks: RepeatingTask;
  #validity: Validity = { notBeforeMs: 0, notAfterMs: 0 };
  #credentials: ReportedCredentials = { serial: "", rootsDigest: "" };
  #renewAtMs = 0;
  readonly #pauses = new Backoff(RETRY_PAUSES);
  /** Earliest monotonic time of the next try after a failure. */
  #retryAtMs = 0;
  #isLeader = false;
  /** Whether the last certificate was due when it came, by this host's clock. */
  #cameDue = false;
  /** Whether the leader has asked to replace the present certificate. */
  #isOrdered = false;
  /** The failures since the last success. */
  #failures: { readonly count: number; readonly reason: string; readonly atMs: number } | null =
    null;
  #running: Promise<MembershipAnswer> | null = null;

  /** Schedules the next renewal of the certificate on disk. */
  constructor(options: RenewalOptions) {
    this.#options = options;
    this.#looks = new RepeatingTask(options.clock, () => this.#look());
    this.#plan();
    this.#looks.later(0);
  }

  /** End of the present certificate's validity. */
  get notAfterMs(): number {
    return this.#validity.notAfterMs;
  }

  /** What is on disk, for the next report. */
  get credentials(): ReportedCredentials {
    return this.#credentials;
  }

  /** A renewal that is needed, and keeps failing. */
  faults(): readonly KnownFault[] {
    if (this.#failures === null || !(this.#isOrdered || this.#isDue)) return [];
    const { count, reason, atMs } = this.#failures;
    const isRecent = this.#options.clock.monotonicMs() - atMs < FAULT_KEPT_MS;
    if (count < FAILURES_OF_FAULT || !isRecent) return [];
    const until = plainTime(this.notAfterMs);
    return [{ code: "renewal-failed", subject: null, arguments: { reason, until } }];
  }

  /** Does what the leader has answered to a report of `reported`. The leader repeats it until it is done. */
  obey(order: CredentialsOrder, reported: ReportedCredentials | undefined): void {
    const { store, clock, logger, onRoots } = this.#options;
    if (reported !== this.#credentials || this.#running !== null) return;
    try {
      const roots = this.#rootsFrom(order.roots.map(decodeBase64url));
      if (digestOfRoots(roots) !== reported.rootsDigest) {
        // A deposed leader may not know the root of this node's certificate yet.
        const trust = this.#verify(store.readTls().certificate, roots);
        store.writeRoots(roots);
        this.#plan();
        onRoots(trust);
        logger.info("The trusted root CAs have changed", { roots: roots.length });
      }
    } catch (error) {
      logger.warn("The leader's root CAs were not accepted", { reason: messageOf(error) });
    }
    this.#isOrdered = order.renew;
    if (order.renew && clock.monotonicMs() >= this.#retryAtMs) void this.renew();
  }

  /** Renews the certificate now, or waits for the renewal that is under way. Never rejects. */
  renew(): Promise<MembershipAnswer> {
    this.#running ??= this.#renew().finally(() => this.#running = null);
    return this.#running;
  }

  /**
   * Takes certificate and roots from a leader whose root a person has named.
   *
   * @throws {NodeError | TlsDialError} when it gives none; then certificate and roots stay as they are
   */
  async renewAt(leader: RestoredLeader): Promise<void> {
    await this.#running;
    const { privateKey, csr } = this.#pendingKey();
    const answer = await reclaim(leader, csr, this.#options);
    const { certificate, roots } = parseReply(answer.status, answer.json());
    this.#keep(privateKey, certificate, roots);
  }

  /** Stops renewing. */
  close(): void {
    this.#looks.close();
  }

  /** Draws a random renewal time for the certificate on disk. */
  #plan(): void {
    const { store, random } = this.#options;
    const { certificate, trust } = store.readTls();
    const serial = new X509Certificate(certificate).serialNumber.toLowerCase();
    this.#credentials = { serial, rootsDigest: digestOfRoots(trust.roots) };
    const validity = validityOf(certificate);
    this.#validity = validity;
    this.#renewAtMs = renewalTime({ ...validity, fraction: 0.5 + random.below(3001) / 10_000 });
  }

  #look(): void {
    const { clock, ownLeader } = this.#options;
    const wasLeader = this.#isLeader;
    this.#isLeader = ownLeader?.leads() ?? false;
    // A new leader renews its own certificate at once: without a valid one it cannot renew any other.
    if (this.#isLeader && !wasLeader) this.#retryAtMs = 0;
    if (this.#isDue && clock.monotonicMs() >= this.#retryAtMs) void this.renew();
    else this.#lookLater();
  }

  #lookLater(): void {
    const { clock } = this.#options;
    const leftMs = this.#isDue
      ? this.#retryAtMs - clock.monotonicMs()
      : this.#renewAtMs - this.#nowMs;
    if (leftMs < LOOK_INTERVAL_MS) this.#looks.later(leftMs);
    this.#looks.onBeat(LOOK_INTERVAL_MS);
  }

  /**
   * This host's time, or the leader's if the last certificate was already due when it came. More renewals would not
   * help then. Each would also push out a link by which other hosts, or a backup, recognize this node's key.
   */
  get #nowMs(): number {
    const { clock, skew } = this.#options;
    return clock.nowMs() - (this.#cameDue ? skew().clockAheadMs ?? 0 : 0);
  }

  get #isDue(): boolean {
    return this.#isDueAt(this.#nowMs);
  }

  #isDueAt(nowMs: number): boolean {
    return nowMs < this.#validity.notBeforeMs || nowMs >= this.#renewAtMs;
  }

  async #renew(): Promise<MembershipAnswer> {
    const { logger, clock } = this.#options;
    try {
      const membership = await this.#replaceCertificate();
      if (membership === "removed") {
        logger.warn("The cluster refused to issue a certificate: this node is no longer a member");
        this.#retry();
      } else if (this.#cameDue) {
        logger.warn(
          "The new certificate is not valid according to this host's clock. Is the clock right?",
          this.#dates(),
        );
        this.#retry();
      } else {
        logger.info("The certificate was renewed", this.#dates());
        this.#pauses.reset();
        this.#lookLater();
      }
      return membership;
    } catch (error) {
      const reason = messageOf(error);
      const count = (this.#failures?.count ?? 0) + 1;
      this.#failures = { count, reason, atMs: clock.monotonicMs() };
      logger.warn("The certificate was not renewed; trying again", {
        reason,
        retryMs: this.#pauses.ms,
      });
      this.#retry();
      return "unknown";
    }
  }

  #dates() {
    const { notBeforeMs, notAfterMs } = this.#validity;
    return {
      notBefore: new Date(notBeforeMs).toISOString(),
      notAfter: new Date(notAfterMs).toISOString(),
    };
  }

  #retry(): void {
    this.#retryAtMs = this.#options.clock.monotonicMs() + this.#pauses.next();
    this.#lookLater();
  }

  async #replaceCertificate(): Promise<MembershipAnswer> {
    const { privateKey, csr } = this.#pendingKey();
    const { status, body } = await askForCertificate({ v: 1, csr }, this.#options);
    if (saysRemoved(status, body)) return "removed";
    // A demoted manager that was sent the CSR can have its key recorded as its own.
    if (isObject(body) && body.code === "node-exists") this.#options.store.removePending();
    const { certificate, roots } = parseReply(status, body);
    this.#keep(privateKey, certificate, this.#rootsFrom(roots));
    return "member";
  }

  #keep(privateKey: string, certificate: Bytes, roots: readonly Bytes[]): void {
    const { store, clock, onRenewed } = this.#options;
    const trust = this.#verify(certificate, roots);
    store.writeTls(privateKey, certificate, roots);
    this.#plan();
    this.#failures = null;
    this.#isOrdered = false;
    this.#cameDue = this.#isDueAt(clock.nowMs());
    const identity = { privateKeyPem: privateKey, certificatePem: certificateToPem(certificate) };
    if (!this.#looks.isClosed) onRenewed(identity, trust);
  }

  /** A leader that no other manager confirms may be a former manager. It can add roots, but take none away. */
  #rootsFrom(named: readonly Bytes[]): readonly Bytes[] {
    const { link, ownLeader, store } = this.#options;
    if (link.isConfirmed || ownLeader?.leads()) return named;
    const own = store.readTls().trust.roots.map((root) => new Uint8Array(root));
    const added = named.filter((root) => !own.some((other) => equalBytes(root, other)));
    return [...added, ...own].slice(-MAX_ROOTS);
  }

  #pendingKey(): PendingKey {
    const { store } = this.#options;
    const earlier = store.readPending();
    if (earlier !== null) return earlier;
    const { privateKey, csr } = createKeyAndCsr();
    const pending = { privateKey, csr: encodeBase64url(csr) };
    store.writePending(pending);
    return pending;
  }

  /**
   * Verifies the certificate, even if it has expired: it may have been issued long ago for the pending key,
   * in an answer that was lost. The cluster has that key on record, so the node takes the certificate, then
   * renews it.
   */
  #verify(certificate: Bytes, roots: readonly Bytes[]): Trust {
    const { store, clock } = this.#options;
    const { clusterId, nodeId } = store.readRecord();
    const trust: Trust = { clusterId, roots };
    const { notBeforeMs, notAfterMs } = validityOf(certificate);
    const withinMs = Math.min(Math.max(clock.nowMs(), notBeforeMs), notAfterMs);
    const { id } = verifyPeer(certificate, trust, withinMs);
    if (id === nodeId) return trust;
    throw new NodeError("unavailable", `The leader returned a certificate for ${id}`);
  }
}

/** Reads the dates of a certificate without verifying it. */
function validityOf(der: Bytes): Validity {
  const { validFrom, validTo } = new X509Certificate(der);
  return { notBeforeMs: Date.parse(validFrom), notAfterMs: Date.parse(validTo) };
}
