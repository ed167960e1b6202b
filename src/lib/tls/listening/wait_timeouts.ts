import { type Cancel, type Clock, scheduleTimeout } from "../../../base/mod.ts";

/** How long a source counts as an operator's after its last handshake, and how long its connections may wait. */
const OPERATOR_WAIT_MS = 60_000;

/**
 * Times the waits of connections before their handshake. An agent retries after a few seconds, so a longer wait would be in vain. An
 * operator's program does not retry, and its burst can keep a busy manager or the program itself occupied for longer than that.
 */
export class WaitTimeouts {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** When each source last proved to be an operator, oldest first. */
  readonly #provedAtMs = new Map<string, number>();

  /** @param timeoutMs how long the connections of any other source may wait */
  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** Records that an operator has completed a handshake from this source. */
  noteOperator(source: string): void {
    this.#provedAtMs.delete(source);
    this.#provedAtMs.set(source, this.#clock.monotonicMs());
    for (const oldest of this.#provedAtMs.keys()) {
      if (this.#isOperators(oldest)) break;
      this.#provedAtMs.delete(oldest);
    }
  }

  /** Begins a wait. The source may prove itself meanwhile, so its limit is chosen only when the usual one has passed. */
  start(source: string, onTimeout: () => void): Cancel {
    let cancel = scheduleTimeout(this.#clock, this.#timeoutMs, () => {
      const restMs = OPERATOR_WAIT_MS - this.#timeoutMs;
      if (restMs <= 0 || !this.#isOperators(source)) return onTimeout();
      cancel = scheduleTimeout(this.#clock, restMs, onTimeout);
    });
    return () => cancel();
  }

  #isOperators(source: string): boolean {
    const provedAtMs = this.#provedAtMs.get(source) ?? -Infinity;
    return this.#clock.monotonicMs() - provedAtMs < OPERATOR_WAIT_MS;
  }
}
