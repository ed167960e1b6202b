import { type Clock, type Logger, messageOf, RepeatingTask } from "../../../base/mod.ts";
import type { Command } from "../../../model/mod.ts";
import type { LeaderLog } from "../leader_log.ts";

/** How long to wait after a failed write. */
const RETRY_MS = 5_000;

/** What a {@linkcode DueWriter} needs. */
export interface DueWriterOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** What the commands change, for the log: "the transit keys". */
  readonly subject: string;
  /** The command that the present state calls for, or null. */
  readonly due: () => Command | null;
}

/** Writes the commands that the state calls for, one at a time. After a failure it waits, and then decides again. */
export class DueWriter {
  readonly #log: Pick<LeaderLog, "commit">;
  readonly #options: DueWriterOptions;
  readonly #timer: RepeatingTask;
  /** Monotonic time before which nothing is written. */
  #notBeforeMs = 0;
  #writing: Promise<void> | null = null;

  constructor(log: Pick<LeaderLog, "commit">, options: DueWriterOptions) {
    this.#log = log;
    this.#options = options;
    this.#timer = new RepeatingTask(options.clock, () => this.look());
  }

  /** Writes what is due. Resolves when that is written or has failed; never rejects. */
  async look(): Promise<void> {
    // It waits at least once: the store may be applying entries right now.
    do await this.#writing; while (this.#writing !== null);
    const command = this.#timer.isClosed ? null : this.#options.due();
    if (command === null) return;
    const waitMs = this.#notBeforeMs - this.#options.clock.monotonicMs();
    if (waitMs > 0) return this.lookIn(waitMs);
    await (this.#writing = this.#write(command).finally(() => this.#writing = null));
  }

  /** Looks after this delay, unless an earlier look is scheduled. */
  lookIn(delayMs: number): void {
    this.#timer.later(delayMs);
  }

  close(): void {
    this.#timer.close();
  }

  async #write(command: Command): Promise<void> {
    const { clock, logger, subject } = this.#options;
    try {
      await this.#log.commit("leader", command);
    } catch (error) {
      if (this.#timer.isClosed) return;
      this.#notBeforeMs = clock.monotonicMs() + RETRY_MS;
      this.lookIn(RETRY_MS);
      logger.warn(`A change of ${subject} failed, and is tried again`, {
        command: command.kind,
        reason: messageOf(error),
      });
    }
  }
}
