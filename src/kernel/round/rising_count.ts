/** How long a fault stays after its counter has last risen: long enough for a person to look. */
export const REMEMBERED_MS = 300_000;

/** A counter of the kernel that is read again and again. What it had counted before the first reading is of unknown age. */
export class RisingCount {
  #count: bigint | null;
  #roseAtMs = -Infinity;

  /** @param count its present value, if that is known */
  constructor(count: bigint | null = null) {
    this.#count = count;
  }

  /** Takes a reading. */
  note(count: bigint, nowMs: number): void {
    if (this.#count !== null && count > this.#count) this.#roseAtMs = nowMs;
    this.#count = count;
  }

  /** Whether it has risen within {@linkcode REMEMBERED_MS}. */
  hasRisen(nowMs: number): boolean {
    return nowMs - this.#roseAtMs < REMEMBERED_MS;
  }
}
