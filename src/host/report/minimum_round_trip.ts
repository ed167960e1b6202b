/** How long a sample stays the minimum. The host may have moved to a slower line, or the leader to another site. */
const MAX_AGE_MS = 60_000;

/** The shortest recent round trip to the leader. It measures the line, and leaves out queues and the time that a busy leader needs. */
export class MinimumRoundTrip {
  #ms = 0;
  #measuredAtMs = -Infinity;

  /** In whole milliseconds; 0 before the first sample. */
  get ms(): number {
    return this.#ms;
  }

  sample(sentAtMs: number, answeredAtMs: number): void {
    const ms = Math.round(answeredAtMs - sentAtMs);
    if (ms > this.#ms && answeredAtMs - this.#measuredAtMs < MAX_AGE_MS) return;
    this.#ms = ms;
    this.#measuredAtMs = answeredAtMs;
  }
}
