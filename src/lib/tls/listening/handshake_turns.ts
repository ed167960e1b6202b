import timers from "node:timers";
import { TurnBudget } from "../../../base/mod.ts";

/** Maximum number of handshakes that begin in one turn of the event loop. Each takes the thread about 2 ms in all. */
const PER_TURN = 8;

/** `low` is for a source whose recent handshakes have proved nothing. A flood always has a newer connection, and would starve all others. */
export type Priority = "normal" | "low";

/**
 * Lets other work run between handshakes, above all Raft's heartbeats. The newest connection goes first. If more come than the
 * thread can serve, the oldest one's client is about to give up, and its handshake would be in vain.
 */
export class HandshakeTurns {
  /** Oldest first. Each says whether it has begun a handshake: its connection may have ended meanwhile. */
  readonly #waiting: Readonly<Record<Priority, (() => boolean)[]>> = { normal: [], low: [] };
  readonly #budget = new TurnBudget(timers, PER_TURN, () => this.#admit());

  /** Calls `begin` now, or in a later turn. */
  add(begin: () => boolean, priority: Priority = "normal"): void {
    this.#waiting[priority].push(begin);
    this.#admit();
  }

  /** Forgets a call that still waits. */
  remove(begin: () => boolean): void {
    for (const waiting of Object.values(this.#waiting)) {
      const place = waiting.indexOf(begin);
      if (place >= 0) waiting.splice(place, 1);
    }
  }

  #admit(): void {
    while (this.#budget.hasRoom) {
      const begin = this.#waiting.normal.pop() ?? this.#waiting.low.pop();
      if (begin === undefined) return;
      if (begin()) this.#budget.spend();
    }
  }
}
