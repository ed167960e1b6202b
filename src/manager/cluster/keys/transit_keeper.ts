import { type Clock, type Logger, newId, type Random } from "../../../base/mod.ts";
import { SLOTS } from "../../../lib/esp/mod.ts";
import type { Command } from "../../../model/mod.ts";
import type { LeaderLog } from "../leader_log.ts";
import { DueWriter } from "./due_writer.ts";

/** How long the keys stay after their last use. A workload that restarts must not cost all hosts their SAs. */
const LINGER_MS = 10_000;
/**
 * Maximum number of waiting numbers with which the keys are closed. Their slot waits for every host, so with one that
 * is switched off, a port that comes and goes would use up all slots.
 */
const MAX_WAITING = SLOTS / 8;

/** Opens the transit keys when the cluster needs them, and closes them when it no longer does. */
export class TransitKeeper {
  readonly #log: Pick<LeaderLog, "state" | "commit">;
  readonly #newSecret: () => string;
  readonly #ports: { readonly clock: Clock; readonly random: Random; readonly logger: Logger };
  readonly #writer: DueWriter;
  /** Monotonic time since which the keys are open and not needed; null: they are not. */
  #unusedSinceMs: number | null = null;

  constructor(
    log: Pick<LeaderLog, "state" | "commit">,
    newSecret: () => string,
    ports: { readonly clock: Clock; readonly random: Random; readonly logger: Logger },
  ) {
    this.#log = log;
    this.#newSecret = newSecret;
    this.#ports = ports;
    const options = { ...ports, subject: "the transit keys", due: () => this.#due() };
    this.#writer = new DueWriter(log, options);
    if (log.state.needsTransit !== (log.state.transit !== null)) this.#writer.lookIn(0);
  }

  /** Does what is due. Resolves when that is written or has failed; never rejects. */
  look(): Promise<void> {
    return this.#writer.look();
  }

  close(): void {
    this.#writer.close();
  }

  /** What has to be written now. Schedules a further look if something becomes due by itself. */
  #due(): Command | null {
    const { needsTransit, transit, waitingNumbers } = this.#log.state;
    const nowMs = this.#ports.clock.monotonicMs();
    this.#unusedSinceMs = transit === null || needsTransit ? null : this.#unusedSinceMs ?? nowMs;
    if (needsTransit === (transit !== null)) return null;
    const waitMs = (this.#unusedSinceMs ?? -Infinity) + LINGER_MS - nowMs;
    if (waitMs > 0) {
      this.#writer.lookIn(waitMs);
      return null;
    }
    if (transit === null) {
      const body = { id: newId(this.#ports.random), secret: this.#newSecret() };
      return { kind: "transit.open", body };
    }
    if ([...waitingNumbers].length > MAX_WAITING) return null;
    return { kind: "transit.close", body: { id: transit.id } };
  }
}
