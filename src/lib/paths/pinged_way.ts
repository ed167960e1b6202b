import { RoundTripEstimator } from "../../base/mod.ts";
import { PathTiming } from "./timing.ts";

/** Number of round trips of which the shortest counts. A busy processor makes single ones long. */
const SAMPLES = 4;
/** A relay replaces a working one only if its round trip is below this share, and shorter by the margin. */
const BETTER_SHARE = 0.8;
const BETTER_MARGIN_MS = 5;

/** What pings have shown of one way to a host: the direct one, or that by one relay. */
export class PingedWay {
  /** Whether a part of it was TCP at its last answer. */
  isByTcp = false;
  /** When the first ping since the last answer was sent. */
  #askedAtMs: number | null = null;
  #samples: number[] = [];
  readonly #estimator = new RoundTripEstimator();

  /** Null: it has never answered. */
  get roundTripMs(): number | null {
    return this.#samples.length === 0 ? null : Math.min(...this.#samples);
  }

  /** Includes the time in queues. Null: it has never answered. */
  get smoothedRoundTripMs(): number | null {
    return this.#estimator.smoothedMs;
  }

  /** How long an answer may take; 0 before the first one. */
  get timeoutMs(): number {
    return Math.max(this.#estimator.timeoutMs, 2 * (this.roundTripMs ?? 0));
  }

  asked(nowMs: number): void {
    this.#askedAtMs ??= nowMs;
  }

  answered(roundTripMs: number): void {
    this.#askedAtMs = null;
    this.#estimator.sample(roundTripMs);
    this.#samples = [...this.#samples.slice(1 - SAMPLES), roundTripMs];
  }

  /** For how long an answer is overdue; 0 or less: it is not. */
  overdueMs(nowMs: number): number {
    if (this.#askedAtMs === null) return 0;
    return nowMs - this.#askedAtMs - this.timeoutMs;
  }

  get isAsked(): boolean {
    return this.#askedAtMs !== null;
  }

  isLate(nowMs: number): boolean {
    return this.overdueMs(nowMs) > PathTiming.lateMs;
  }

  isDead(nowMs: number): boolean {
    return this.overdueMs(nowMs) > PathTiming.deadMs;
  }

  /** Whether it has answered, and has not fallen silent since. */
  works(nowMs: number): boolean {
    return this.#samples.length > 0 && !this.isDead(nowMs);
  }

  /** Whether it is worth a change of path: it needs no TCP, or has a shorter round trip. One sample of that is not enough. */
  isBetterThan(other: PingedWay): boolean {
    if (this.isByTcp !== other.isByTcp) return other.isByTcp;
    const [own, others] = [this.roundTripMs, other.roundTripMs];
    if (own === null || others === null) return false;
    if (Math.min(this.#samples.length, other.#samples.length) < 2) return false;
    return own < others * BETTER_SHARE && own < others - BETTER_MARGIN_MS;
  }
}
