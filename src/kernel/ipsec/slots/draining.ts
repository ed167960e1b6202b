import type { Clock } from "../../../base/mod.ts";
import type { BlockDeletion } from "../plan_slot.ts";

/**
 * How long the blocks of a slot stay after its last SA is gone. Packets that this SA has decrypted may not be
 * delivered yet: in transport mode the kernel does that in a workqueue (`xfrm_trans_reinject`; a tasklet
 * before Linux 6.2 and its stable kernels). With neither a socket nor a block, the kernel would answer with
 * an ICMP error that quotes the packet in the clear. Nothing reports when the queue is empty; it takes
 * milliseconds.
 */
const DRAIN_MS = 2_000;

/** The blocks that nothing needs except packets that may still be on their way to the socket. */
export class Draining {
  readonly #clock: Clock;
  /** When each slot was first seen without SAs. */
  #sinceMs: ReadonlyMap<number, number> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes all blocks that wait. */
  note(blocks: readonly BlockDeletion[]): void {
    const nowMs = this.#clock.monotonicMs();
    this.#sinceMs = new Map(
      blocks.map(({ block: { slot } }) => [slot, this.#sinceMs.get(slot) ?? nowMs]),
    );
  }

  /** Whether the blocks of this slot have waited long enough. */
  isOver(slot: number): boolean {
    const sinceMs = this.#sinceMs.get(slot);
    return sinceMs !== undefined && this.#clock.monotonicMs() - sinceMs >= DRAIN_MS;
  }

  /** Time until it is over for all slots; null when none waits. */
  get remainingMs(): number | null {
    if (this.#sinceMs.size === 0) return null;
    const last = Math.max(...this.#sinceMs.values());
    return Math.max(0, last + DRAIN_MS - this.#clock.monotonicMs());
  }
}
