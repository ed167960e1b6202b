import type { Deadline } from "./deadline.ts";
import { closedError } from "./dial_error.ts";

/** Maximum number of requests to one address that are getting a connection at a time. */
const MAX_DIALLING = 4;

/**
 * Limits the handshakes of a pool. The pool's own limit counts only finished connections. Without this one, each
 * request that has waited for an election or a renewal would shake hands at once, and overload the leader.
 */
export class DialTurns {
  /** The requests without a connection, by address and in order. The first ones have their turn. */
  readonly #queues = new Map<string, PromiseWithResolvers<void>[]>();

  /**
   * Calls `send` in its turn. The turn ends when `send` calls `onConnected`, or settles.
   *
   * @throws the deadline's error when it ends first
   */
  async inTurn<Result>(
    address: string,
    deadline: Deadline,
    send: (onConnected: () => void) => Promise<Result>,
  ): Promise<Result> {
    const turn = Promise.withResolvers<void>();
    const queue = this.#queues.get(address) ?? [];
    this.#queues.set(address, queue);
    const leave = () => {
      if (!queue.includes(turn)) return;
      queue.splice(queue.indexOf(turn), 1);
      queue[MAX_DIALLING - 1]?.resolve();
      if (queue.length === 0) this.#queues.delete(address);
    };
    try {
      if (queue.push(turn) <= MAX_DIALLING) turn.resolve();
      else {
        deadline.onEnd(turn.reject);
        await turn.promise;
      }
      return await send(leave);
    } finally {
      leave();
    }
  }

  /** Fails the requests that wait. */
  closeAll(): void {
    for (const [address, queue] of this.#queues) {
      for (const { reject } of queue) reject(closedError(address));
    }
  }
}
