import { Backoff, type Clock } from "../../../base/mod.ts";

/** How long dropped cleartext is remembered after its last packet. */
const REMEMBERED_MS = 60_000;

/** Minimum and maximum pause between two repairs. It doubles while cleartext goes on. */
const FIRST_PAUSE_MS = 1_000;
const MAX_PAUSE_MS = 64_000;

/** Finds in the guard's counters which ports' cleartext was about to leave, and when to repair the cause. */
export class OfferedCleartext {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /**
   * Dropped packets by port. Null before the first reading, which only sets the baseline: it includes packets
   * from before this agent started.
   */
  #counted: ReadonlyMap<number, bigint> | null = null;
  readonly #lastAtMs = new Map<number, number>();
  readonly #pauses = new Backoff({ firstMs: FIRST_PAUSE_MS, longestMs: MAX_PAUSE_MS });
  #repairAtMs = -Infinity;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Whether cleartext of this port was offered within the last minute. */
  has(port: number): boolean {
    return this.#clock.monotonicMs() - (this.#lastAtMs.get(port) ?? -Infinity) < REMEMBERED_MS;
  }

  /**
   * Takes the number of packets that the guard has dropped, by port.
   *
   * @returns whether there are new ones, and it is time to repair the cause
   */
  take(dropped: ReadonlyMap<number, bigint>): boolean {
    const before = this.#counted;
    this.#counted = dropped;
    // A guard that was installed again counts from zero.
    const grown = [...dropped].filter(([port, packets]) =>
      before !== null && packets > 0n && packets !== before.get(port)
    );
    if (grown.length === 0) return false;
    const nowMs = this.#clock.monotonicMs();
    if (![...this.#lastAtMs.keys()].some((port) => this.has(port))) this.#pauses.reset();
    for (const [port] of grown) this.#lastAtMs.set(port, nowMs);
    if (nowMs < this.#repairAtMs) return false;
    this.#repairAtMs = nowMs + this.#pauses.next();
    return true;
  }
}
