import timers from "node:timers";
import { TurnBudget } from "../../base/mod.ts";

/** Maximum number of requests that begin in one turn of the event loop. Raft's heartbeats are sent between turns. */
const PER_TURN = 32;
/** Maximum number of a caller's waiting requests, for each one that it may have at work. */
const WAITING_PER_PLACE = 4;

/** The requests of one caller. */
interface Caller {
  working: number;
  /** Oldest first. */
  readonly waiting: (() => void)[];
}

/**
 * Limits the requests that are at work. Further ones wait, and their callers take turns. One caller gets at most half of the
 * places, so a flood of requests delays mostly the caller that sends it.
 */
export class RequestPlaces {
  readonly #perCaller: number;
  readonly #callers = new Map<string, Caller>();
  /** Callers with requests that wait, in the order of their turns. */
  readonly #line = new Set<Caller>();
  readonly #budget = new TurnBudget(timers, PER_TURN, () => this.#admit());
  #working = 0;
  #waiting = 0;
  #refused = 0;

  /** `perCaller` is the number of requests that one caller may have at work. */
  constructor(perCaller: number) {
    this.#perCaller = perCaller;
  }

  /** How many are at work or wait. */
  get count(): number {
    return this.#working + this.#waiting;
  }

  /** How many were refused. */
  get refused(): number {
    return this.#refused;
  }

  /**
   * Asks for a place, which has to be given back with {@linkcode leave}.
   *
   * @returns true: it has one now; a promise: it has one then; false: too many of this caller wait already
   */
  enter(name: string): boolean | Promise<void> {
    const caller = this.#callers.get(name) ?? { working: 0, waiting: [] };
    this.#callers.set(name, caller);
    if (caller.waiting.length === 0 && this.#hasRoom() && caller.working < this.#perCaller) {
      this.#begin(caller);
      return true;
    }
    if (caller.waiting.length >= WAITING_PER_PLACE * this.#perCaller) {
      this.#refused++;
      return false;
    }
    this.#waiting++;
    this.#line.add(caller);
    return new Promise((resolve) => caller.waiting.push(resolve));
  }

  /** Gives a place back. */
  leave(name: string): void {
    const caller = this.#callers.get(name);
    if (caller === undefined) return;
    this.#working--;
    if (--caller.working + caller.waiting.length === 0) this.#callers.delete(name);
    this.#admit();
  }

  #hasRoom(): boolean {
    return this.#working < 2 * this.#perCaller && this.#budget.hasRoom;
  }

  #begin(caller: Caller): void {
    caller.working++;
    this.#working++;
    this.#budget.spend();
  }

  /** A caller that has had its turn goes to the end of the line, where the loop meets it again. */
  #admit(): void {
    for (const caller of this.#line) {
      if (!this.#hasRoom()) return;
      if (caller.working >= this.#perCaller) continue;
      this.#line.delete(caller);
      this.#waiting--;
      this.#begin(caller);
      caller.waiting.shift()?.();
      if (caller.waiting.length > 0) this.#line.add(caller);
    }
  }
}
