import type { Clock, LogFields, Logger } from "../ports.ts";

const WINDOW_MS = 10_000;
const LINES_PER_WINDOW = 20;

/** Logs refusals, but only a limited number of lines, so that a flood of refusals does not flood the log. */
export class RefusalLog {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #logger: Logger;
  #windowStartMs = -Infinity;
  #lines = 0;
  #unsaid = 0;

  /** Writes at most 20 warnings in ten seconds. */
  constructor(clock: Pick<Clock, "monotonicMs">, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Logs a refusal, or counts it: the next line has the count as `unsaid`. */
  note(message: string, fields: LogFields): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#windowStartMs >= WINDOW_MS) {
      this.#windowStartMs = nowMs;
      this.#lines = 0;
    }
    if (this.#lines === LINES_PER_WINDOW) {
      this.#unsaid++;
      return;
    }
    this.#lines++;
    this.#logger.warn(message, this.#unsaid === 0 ? fields : { ...fields, unsaid: this.#unsaid });
    this.#unsaid = 0;
  }
}
