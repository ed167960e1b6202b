import type { Clock } from "../ports.ts";

/** Minimum number of keys at which those without a debt are forgotten. */
const SWEEP_FROM = 1024;

/**
 * Limits how often something happens for each key, and allows a burst: a token bucket, kept as one time for each key.
 * Each event costs time. It uses the monotonic clock.
 */
export class Pace {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #burstMs: number;
  /** When the cost of all events of a key is paid. */
  readonly #paidAtMs = new Map<string, number>();
  #sweepAt = SWEEP_FROM;

  /** Events do not wait while the unpaid cost of their key is at most `burstMs`. */
  constructor(clock: Pick<Clock, "monotonicMs">, burstMs: number) {
    this.#clock = clock;
    this.#burstMs = burstMs;
  }

  /** How long the next event of a key has to wait, in ms; 0: it may happen now. */
  waitMs(key: string): number {
    const paidAtMs = this.#paidAtMs.get(key) ?? -Infinity;
    return Math.max(0, paidAtMs - this.#clock.monotonicMs() - this.#burstMs);
  }

  /** Counts an event. A negative cost takes one back. */
  charge(key: string, costMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#paidAtMs.set(key, Math.max(nowMs, this.#paidAtMs.get(key) ?? nowMs) + costMs);
    if (this.#paidAtMs.size < this.#sweepAt) return;
    for (const [one, atMs] of this.#paidAtMs) if (atMs <= nowMs) this.#paidAtMs.delete(one);
    this.#sweepAt = Math.max(SWEEP_FROM, 2 * this.#paidAtMs.size);
  }
}
