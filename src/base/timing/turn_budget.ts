/** The turns of the event loop, as `node:timers` has them. They are no time, so a test's clock does not replace them. */
export interface EventLoop {
  /** Calls back at the end of this turn. */
  setImmediate(callback: () => void): unknown;
}

/**
 * Number of turns in which the runtime is sure to read its sockets. Unless it is idle, it does so only in every 61st (Tokio's
 * `event_interval`). A short timer does not make it idle while other work goes on. These turns take 0.3 ms if they are empty.
 */
const TURNS_TO_READ = 64;

/** Work that goes on when the next budget is whole again; null: none is used up. */
let behindBudgets: (() => void)[] | null = null;

/**
 * Resolves when work that waits for its budget has had a turn; null: none waits. Long work that paused for less would fill the
 * turns which a budget lets pass, and take nearly all of the thread.
 */
export function afterBudgets(): Promise<void> | null {
  const waiting = behindBudgets;
  return waiting && new Promise((resolve) => waiting.push(resolve));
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
      if (this.hasRoom) this.#spent = 0;
      else this.#refillAfter(TURNS_TO_READ);
    });
  }

  #refillAfter(turns: number): void {
    if (turns > 0) {
      behindBudgets ??= [];
      return void this.#loop.setImmediate(() => this.#refillAfter(turns - 1));
    }
    this.#spent = 0;
    for (const resume of behindBudgets ?? []) resume();
    behindBudgets = null;
    this.#onTurn();
  }
}
