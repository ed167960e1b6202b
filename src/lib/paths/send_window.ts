/** Maximum number of bytes that are under way. It allows 80 Mbit/s at a round trip of 100 ms. */
export const MAX_WINDOW_BYTES = 1 << 20;
const FIRST_WINDOW_BYTES = 128 << 10;
/** A workload's TCP sends bursts of this size. Also, a busy processor makes round trips long whatever the window is. */
const MIN_WINDOW_BYTES = 64 << 10;
/** How much longer than one and a half of the shortest round trip one may take before the window shrinks. */
const QUEUE_MS = 30;
/** How long beyond four round trips bytes may wait for any acknowledgement. */
const STALL_MS = 4_000;
/** Maximum time for that while bytes arrive: on a slow link, acknowledgements wait behind the other end's window. */
const LONGEST_STALL_MS = 60_000;
/** How long round trips may be long at the smallest window before the shortest one is doubted (RFC 6817 lets it expire, too). */
const DOUBT_MS = 5_000;
/** The round trip that counts until one is measured. */
const UNKNOWN_ROUND_TRIP_MS = 2_000;

/**
 * Limits what a TCP connection has under way. TCP drops nothing, so without a limit a flood would fill every buffer, and delay
 * all else on the link. The window shrinks while round trips are longer than on the idle link.
 *
 * The link itself may get longer. To tell that from a queue, the smallest window is halved for one round trip: only a queue
 * shrinks with it. A minimum that simply expired would take each lasting queue for the link.
 */
export class SendWindow {
  #limitBytes = FIRST_WINDOW_BYTES;
  #sentBytes = 0;
  #acknowledgedBytes = 0;
  /** The round trip that is being measured. */
  #sample: { readonly upToBytes: number; readonly atMs: number } | null = null;
  #shortestMs: number | null = null;
  /** Since when round trips are long at the smallest window, and the shortest of those. */
  #doubt: { readonly sinceMs: number; readonly shortestMs: number } | null = null;
  #wasFull = false;
  #progressAtMs = 0;

  get #openBytes(): number {
    return this.#sentBytes - this.#acknowledgedBytes;
  }

  /** Counts these bytes as sent, if they fit into the window and `reserveBytes`. One packet always fits into an empty one. */
  take(bytes: number, reserveBytes: number, nowMs: number): boolean {
    if (this.#openBytes === 0) this.#progressAtMs = nowMs;
    else if (this.#openBytes + bytes > this.#limitBytes + reserveBytes) {
      this.#wasFull = true;
      return false;
    }
    this.#sentBytes += bytes;
    this.#sample ??= { upToBytes: this.#sentBytes, atMs: nowMs };
    return true;
  }

  /** @returns false if the other end cannot have got these bytes */
  acknowledge(bytes: number, nowMs: number): boolean {
    if (bytes === 0 || bytes > this.#openBytes) return false;
    this.#acknowledgedBytes += bytes;
    this.#progressAtMs = nowMs;
    if (this.#sample !== null && this.#acknowledgedBytes >= this.#sample.upToBytes) {
      this.#adapt(nowMs - this.#sample.atMs, nowMs);
      this.#sample = null;
    }
    return true;
  }

  /** Whether the connection is as good as dead. TCP itself would go on trying for a quarter of an hour. */
  isStalled(nowMs: number, heardAtMs: number): boolean {
    const patienceMs = STALL_MS + 4 * (this.#shortestMs ?? UNKNOWN_ROUND_TRIP_MS);
    const waitedMs = nowMs - this.#progressAtMs;
    return this.#openBytes > 0 && waitedMs > patienceMs &&
      (nowMs - heardAtMs > patienceMs || waitedMs > LONGEST_STALL_MS);
  }

  #adapt(roundTripMs: number, nowMs: number): void {
    const doubt = this.#doubt ?? { sinceMs: nowMs, shortestMs: roundTripMs };
    const wasHalved = this.#limitBytes < MIN_WINDOW_BYTES;
    if (wasHalved && roundTripMs > 0.75 * doubt.shortestMs) this.#shortestMs = doubt.shortestMs;
    this.#shortestMs = Math.min(this.#shortestMs ?? Infinity, roundTripMs);
    const isQueued = roundTripMs > 1.5 * this.#shortestMs + QUEUE_MS;
    this.#doubt = isQueued && this.#limitBytes === MIN_WINDOW_BYTES
      ? { ...doubt, shortestMs: Math.min(doubt.shortestMs, roundTripMs) }
      : null;
    const wantedBytes = this.#limitBytes * (isQueued ? 0.75 : this.#wasFull ? 1.25 : 1);
    this.#limitBytes = Math.max(MIN_WINDOW_BYTES, Math.min(MAX_WINDOW_BYTES, wantedBytes));
    if (this.#doubt !== null && nowMs - doubt.sinceMs >= DOUBT_MS) this.#limitBytes /= 2;
    this.#wasFull = false;
  }
}
