import type { Clock } from "../../base/mod.ts";

/** How long projections must have come faster than the kernel takes them, before it need not have the newest. */
const STREAM_MS = 5_000;

/** How long after a newer one has come a projection of such a stream is still recent enough. */
const MAX_LAG_MS = 15_000;

/**
 * Judges whether the kernel is up to date. Usually that means that it has the newest projection. But in a cluster that changes
 * without a pause, the next projection comes before a slow round ends. The kernel then never has the newest one, although all works.
 */
export class KernelLag {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** Digest of the last projection that this process has received. */
  #newest: string | null = null;
  /** When the first projection came that has followed a pause. */
  #behindSinceMs = 0;
  /** The projections that were replaced before the kernel had them, by digest, and when. */
  readonly #overtakenAtMs = new Map<string, number>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** A projection has come. @param applied digest of the one that the kernel has all of */
  received(digest: string, applied: string | null): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#newest === null || this.#newest === applied) {
      this.#behindSinceMs = nowMs;
      this.#overtakenAtMs.clear();
    } else {
      this.#overtakenAtMs.set(this.#newest, nowMs);
    }
    for (const [old, atMs] of this.#overtakenAtMs) {
      if (nowMs - atMs > MAX_LAG_MS) this.#overtakenAtMs.delete(old);
    }
    this.#newest = digest;
  }

  /** Whether a kernel that has all of this projection is up to date. */
  isUpToDate(applied: string | null): boolean {
    if (applied === null) return false;
    if (applied === this.#newest) return true;
    const nowMs = this.#clock.monotonicMs();
    return nowMs - this.#behindSinceMs >= STREAM_MS &&
      nowMs - (this.#overtakenAtMs.get(applied) ?? -Infinity) <= MAX_LAG_MS;
  }
}
