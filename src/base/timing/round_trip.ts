/** The gains and the variance factor of RFC 6298 section 2. */
const [ALPHA, BETA, K] = [1 / 8, 1 / 4, 4];
/** Maximum ratio of the estimate to a sample. A shorter sample shows that a queue has drained. */
const MAX_DROP = 8;

/**
 * Estimates a round-trip time and its timeout, as in RFC 6298. Unlike there, the estimate restarts when a queue has drained: samples
 * may be seconds apart, so a past queue would slow down failure detection for minutes.
 */
export class RoundTripEstimator {
  #smoothedMs: number | null = null;
  #variationMs = 0;

  /** SRTT, or null without a sample. */
  get smoothedMs(): number | null {
    return this.#smoothedMs;
  }

  /** RTO, or 0 without a sample. Callers add their own margin and limits. */
  get timeoutMs(): number {
    return (this.#smoothedMs ?? 0) + K * this.#variationMs;
  }

  /** Adds a measurement. The answer must belong to one known request (Karn's rule). */
  sample(roundTripMs: number): void {
    if (this.#smoothedMs === null || this.#smoothedMs > MAX_DROP * roundTripMs) {
      this.#smoothedMs = roundTripMs;
      this.#variationMs = roundTripMs / 2;
      return;
    }
    const errorMs = roundTripMs - this.#smoothedMs;
    this.#variationMs += BETA * (Math.abs(errorMs) - this.#variationMs);
    this.#smoothedMs += ALPHA * errorMs;
  }
}
