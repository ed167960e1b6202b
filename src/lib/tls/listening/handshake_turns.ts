import timers from "node:timers";
import { TurnBudget } from "../../../base/mod.ts";

/** Maximum number of handshakes that begin in one turn of the event loop. Each takes the thread about 2 ms in all. */
const PER_TURN = 8;

/**
 * Lets other work run between handshakes, above all Raft's heartbeats. The newest connection goes first. If more come than the
 * thread can serve, the oldest one's client is about to give up, and its handshake would be in vain.
 */
export class HandshakeTurns {
  /** Oldest first. Each says whether it has begun a handshake: its connection may have ended meanwhile. */
  readonly #waiting: (() => boolean)[] = [];
  readonly #budget = new TurnBudget(timers, PER_TURN, () => this.#admit());

  /** Calls `begin` now, or in a later turn. */
  add(begin: () => boolean): void {
    this.#waiting.push(begin);
    this.#admit();
  }

  /** Forgets a call that still waits. */
  remove(begin: () => boolean): void {
    const place = this.#waiting.indexOf(begin);
    if (place >= 0) this.#waiting.splice(place, 1);
  }

  #admit(): void {
    while (this.#budget.hasRoom && this.#waiting.length > 0) {
      if (this.#waiting.pop()?.() === true) this.#budget.spend();
    }
  }
}
