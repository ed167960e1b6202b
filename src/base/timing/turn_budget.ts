/** The turns of the event loop, as `node:timers` has them. They are no time, so a test's clock does not replace them. */
export interface EventLoop {
  /** Calls back at the end of this turn. */
  setImmediate(callback: () => void): unknown;
  /** Calls back in a later turn. */
  setTimeout(callback: () => void, delayMs: number): unknown;
}

/** Limits how much work begins in one turn of the event loop, so that timers and sockets are served in between. */
export class TurnBudget {
  readonly #loop: EventLoop;
  readonly #perTurn: number;
  readonly #onTurn: () => void;
  #spent = 0;

  /** `onTurn` is called when a budget that was used up is whole again. */
  constructor(loop: EventLoop, perTurn: number, onTurn: () => void) {
    this.#loop = loop;
    this.#perTurn = perTurn;
    this.#onTurn = onTurn;
  }

  /** Whether more work may begin in this turn. */
  get hasRoom(): boolean {
    return this.#spent < this.#perTurn;
  }

  /** Counts a piece of work. */
  spend(): void {
    if (this.#spent++ > 0) return;
    this.#loop.setImmediate(() => {
      if (this.hasRoom) return void (this.#spent = 0);
      // The runtime reads its sockets when it waits for a timer, and seldom between two calls of `setImmediate`.
      this.#loop.setTimeout(() => {
        this.#spent = 0;
        this.#onTurn();
      }, 0);
    });
  }
}
