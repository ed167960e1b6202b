import { type Clock, type Id, type Logger, Pace } from "../../../base/mod.ts";
import type { NodeReport } from "../../../model/mod.ts";
import { BOOT_KEY_PACE } from "../../../protocol/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { RejectedError } from "../rejected_error.ts";
import { type EpochChanges, type EpochReports, UNCHANGED } from "./epoch_reports.ts";

/** Minimum time before a refused key is proposed again: it is in every report. */
const ASK_AGAIN_MS = 60_000;

interface RefusedKey {
  readonly publicKey: string;
  readonly askAgainAtMs: number;
}

/**
 * Takes what a report says about keys. The boot key comes first: what a node reports about its SAs counts
 * only with the boot key from which all members derive their keys.
 */
export class BootKeyPublisher {
  readonly #log: LeaderLog;
  readonly #epochs: EpochReports;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #pace: Pace;
  readonly #refused = new Map<Id, RefusedKey>();

  constructor(
    log: LeaderLog,
    epochs: EpochReports,
    ports: { readonly clock: Clock; readonly logger: Logger },
  ) {
    this.#log = log;
    this.#epochs = epochs;
    this.#clock = ports.clock;
    this.#logger = ports.logger;
    this.#pace = new Pace(ports.clock, (BOOT_KEY_PACE.burst - 1) * BOOT_KEY_PACE.costMs);
  }

  /** Takes a member's report whose number is above all that were seen before. */
  async take(nodeId: Id, report: NodeReport): Promise<EpochChanges> {
    if (report.bootKey === null) return this.#epochs.forget(nodeId);
    if (!this.#isCommitted(nodeId, report.bootKey)) {
      await this.#publish(nodeId, report, report.bootKey);
      // The key was refused, or the node was removed in the meantime.
      if (!this.#isCommitted(nodeId, report.bootKey)) return UNCHANGED;
    }
    return this.#epochs.record(nodeId, report);
  }

  forget(nodeId: Id): void {
    this.#refused.delete(nodeId);
  }

  #isCommitted(nodeId: Id, reported: NonNullable<NodeReport["bootKey"]>): boolean {
    const { state } = this.#log;
    const committed = state.nodes.get(nodeId)?.bootKey ?? null;
    return committed !== null && committed.publicKey === reported.publicKey &&
      committed.bootId === reported.bootId && committed.incarnation === reported.incarnation &&
      committed.incarnation === state.incarnation;
  }

  async #publish(
    id: Id,
    { number }: NodeReport,
    { publicKey, bootId, incarnation }: NonNullable<NodeReport["bootKey"]>,
  ): Promise<void> {
    const node = this.#log.state.nodes.get(id);
    // A key for a different incarnation: the node will hear of this one, and make a new key.
    if (node === undefined || incarnation !== this.#log.state.incarnation) return;
    const refused = this.#refused.get(id);
    const nowMs = this.#clock.monotonicMs();
    if (refused?.publicKey === publicKey && nowMs < refused.askAgainAtMs) return;
    if (this.#pace.waitMs(id) > 0) return;
    this.#pace.charge(id, BOOT_KEY_PACE.costMs);
    try {
      await this.#log.commit({ kind: "node", id, role: node.role }, {
        kind: "node.publish-key",
        body: { id, incarnation, bootKey: { publicKey, bootId, reportNumber: number } },
      });
      this.#refused.delete(id);
    } catch (error) {
      if (!(error instanceof RejectedError)) throw error;
      this.#refused.set(id, { publicKey, askAgainAtMs: nowMs + ASK_AGAIN_MS });
      this.#logger.warn("A node's boot key is refused", { node: id, reason: error.message });
    }
  }
}
