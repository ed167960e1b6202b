import { setImmediate } from "node:timers";

/** Limits how much work begins in one turn of the event loop, so that timers and sockets are served in between. */
export class TurnBudget {
  readonly #perTurn: number;
  readonly #onTurn: () => void;
  #spent = 0;

  /** `onTurn` is called when a budget that was used up is whole again. */
  constructor(perTurn: number, onTurn: () => void) {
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
    setImmediate(() => {
      if (this.hasRoom) return void (this.#spent = 0);
      // The runtime reads its sockets when it waits for a timer, and seldom between two calls of `setImmediate`.
      setTimeout(() => {
        this.#spent = 0;
        this.#onTurn();
      }, 0);
    });
  }
}
