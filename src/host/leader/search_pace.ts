import type { Cancel, Clock } from "../../base/mod.ts";

/** Minimum time between two tries, on average, while no leader answers. */
const INTERVAL_MS = 50;
/** Maximum number of such tries that need not wait. */
const BURST = 10;

interface Waiter {
  readonly endMs: number;
  readonly signal: AbortSignal;
  readonly resolve: (failure: Error | null) => void;
}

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
  /** Oldest first. */
  readonly #waiting = new Set<Waiter>();
  #cancelLook: Cancel = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves with null when a request may try, or with the last failure at the monotonic time `endMs`. */
  turn(endMs: number, signal: AbortSignal): Promise<Error | null> {
    const { promise, resolve } = Promise.withResolvers<Error | null>();
    const look = () => this.#look();
    this.#waiting.add({ endMs, signal, resolve });
    signal.addEventListener("abort", look);
    look();
    return promise.finally(() => signal.removeEventListener("abort", look));
  }

  /** One timer serves all requests. A timer for each would leave a slow manager no time for its election. */
  #look(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const waiter of this.#waiting) {
      const mayGo = this.failure === null || waiter.signal.aborted || this.#takeTurn(nowMs);
      if (!mayGo && nowMs < waiter.endMs) continue;
      this.#waiting.delete(waiter);
      waiter.resolve(mayGo ? null : this.failure);
    }
    this.#cancelLook();
    if (this.#waiting.size > 0) {
      this.#cancelLook = this.#clock.schedule(INTERVAL_MS, () => this.#look());
    }
  }

  #takeTurn(nowMs: number): boolean {
    if (nowMs < this.#nextAtMs) return false;
    this.#nextAtMs = Math.max(this.#nextAtMs, nowMs - BURST * INTERVAL_MS) + INTERVAL_MS;
    return true;
  }
}
