import type { Random } from "../ports.ts";

/** The limits of a {@linkcode Backoff}. */
export interface BackoffLimits {
  /** The time at first, and after a reset. */
  readonly firstMs: number;
  /** Maximum time. */
  readonly longestMs: number;
}

/** A time that doubles with each failure: the pause before the next try, or the time that it may take. */
export class Backoff {
  readonly #limits: BackoffLimits;
  #ms: number;

  /** Begins at the first time. */
  constructor(limits: BackoffLimits) {
    this.#limits = limits;
    this.#ms = limits.firstMs;
  }

  /** The present time. */
  get ms(): number {
    return this.#ms;
  }

  /** Returns the present time, and doubles it. */
  next(): number {
    const ms = this.#ms;
    this.#ms = Math.min(2 * ms, this.#limits.longestMs);
    return ms;
  }

  /**
   * As `next`, but drawn at random, so that hosts which fail together do not try together.
   *
   * @param width of the range, which begins at half the time, as a fraction of the time
   */
  nextJittered(random: Pick<Random, "below">, width = 0.5): number {
    const ms = this.next();
    return ms / 2 + random.below(Math.ceil(ms * width));
  }

  /** Goes back to the first time. */
  reset(): void {
    this.#ms = this.#limits.firstMs;
  }
}
