import type { ConfirmedRead } from "./types.ts";

/** Maximum number of reads that wait. It limits how much memory callers can use on a leader. */
const MAX_READS = 65_536;

/**
 * Reads in progress by ReadIndex (thesis, 6.4). A read takes the commit index, then waits until a majority
 * has answered a heartbeat that was sent after the read arrived. That proves that no later leader had
 * acknowledged anything newer when the read arrived. All waiting reads share one round of heartbeats.
 */
export class Reads {
  /** The newest round; 0 before the first. */
  round = 0;
  #new: number[] = [];
  #asked: { readonly id: number; readonly index: number; readonly round: number }[] = [];
  #confirmed: ConfirmedRead[] = [];

  /** Adds a read; false when too many wait. */
  add(id: number): boolean {
    if (this.#new.length + this.#asked.length >= MAX_READS) return false;
    this.#new.push(id);
    return true;
  }

  /** Begins a round for the new reads; false when there are none. */
  begin(commit: number): boolean {
    if (this.#new.length === 0) return false;
    const round = ++this.round;
    for (const id of this.#new) this.#asked.push({ id, index: commit, round });
    this.#new = [];
    return true;
  }

  /** Confirms the reads of this round and of all before it, which a majority has answered. */
  confirm(round: number): void {
    let count = 0;
    for (const read of this.#asked) {
      if (read.round > round) break;
      this.#confirmed.push({ id: read.id, index: read.index });
      count++;
    }
    this.#asked.splice(0, count);
  }

  /** Returns the confirmed reads and forgets them. */
  takeConfirmed(): readonly ConfirmedRead[] {
    const confirmed = this.#confirmed;
    this.#confirmed = [];
    return confirmed;
  }

  /** Returns the ids of all unconfirmed reads and forgets them. */
  drain(): readonly number[] {
    const lost = [...this.#asked.map((read) => read.id), ...this.#new];
    this.#asked = [];
    this.#new = [];
    return lost;
  }
}
