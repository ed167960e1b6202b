import {
  type Clock,
  type Logger,
  messageOf,
  newId,
  type Random,
  RepeatingTask,
} from "../../../base/mod.ts";
import type { LeaderLog } from "../leader_log.ts";

/** How long to wait after a failed write. */
const RETRY_MS = 5_000;

/** Ports of a {@linkcode LoanSeeder}. */
export interface LoanSeederPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  newSecret(): string;
}

/** Creates the cluster's loan seed: with the first keys, after an upgrade, and after a restore or a recovery. */
export class LoanSeeder {
  readonly #log: Pick<LeaderLog, "state" | "commit">;
  readonly #ports: LoanSeederPorts;
  readonly #task: RepeatingTask;
  /** Whether a write is under way, or is waiting to be retried. */
  #isPending = false;

  constructor(log: Pick<LeaderLog, "state" | "commit">, ports: LoanSeederPorts) {
    this.#log = log;
    this.#ports = ports;
    this.#task = new RepeatingTask(ports.clock, () => this.#write());
    if (log.state.needsLoanSeed) this.#task.later(0);
  }

  /** Writes the seed if it is needed. Call this after each applied entry. */
  check(): void {
    if (!this.#isPending && this.#log.state.needsLoanSeed) void this.#write();
  }

  close(): void {
    this.#task.close();
  }

  async #write(): Promise<void> {
    const { random, logger, newSecret } = this.#ports;
    this.#isPending = true;
    // The store may be applying entries right now, so do not propose within its call.
    await Promise.resolve();
    try {
      if (this.#log.state.needsLoanSeed && !this.#task.isClosed) {
        const body = { id: newId(random), secret: newSecret() };
        await this.#log.commit("leader", { kind: "loans.seed", body });
      }
      this.#isPending = false;
    } catch (error) {
      if (this.#task.isClosed) return;
      this.#task.later(RETRY_MS);
      logger.warn("Could not store the loan seed, and will try again", {
        reason: messageOf(error),
      });
    }
  }
}
