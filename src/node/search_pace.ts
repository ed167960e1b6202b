import { type Clock, pause } from "../base/mod.ts";

/** Minimum time between two tries, on average, while no leader answers. */
const INTERVAL_MS = 50;
/** Maximum number of such tries that need not wait. */
const BURST = 10;

/**
 * Limits the tries of all requests of a host together, while no leader answers. Hundreds may be waiting then. If
 * each searched at its own pace, they would keep the managers too busy to elect one.
 */
export class SearchPace {
  readonly #clock: Clock;
  /** Why the last try has failed; null when a leader has answered it. */
  failure: Error | null = null;
  /** Monotonic time of the next turn. */
  #nextAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves with null when a request may try, or with the last failure at the monotonic time `endMs`. */
  async turn(endMs: number, signal: AbortSignal): Promise<Error | null> {
    while (this.failure !== null && !signal.aborted) {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs >= this.#nextAtMs) {
        this.#nextAtMs = Math.max(this.#nextAtMs, nowMs - BURST * INTERVAL_MS) + INTERVAL_MS;
        break;
      }
      if (nowMs >= endMs) return this.failure;
      await pause(this.#clock, 2 * INTERVAL_MS, signal);
    }
    return null;
  }
}
