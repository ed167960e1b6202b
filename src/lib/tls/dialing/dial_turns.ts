import type { Deadline } from "../deadline.ts";
import { closedError } from "./dial_error.ts";

/** Maximum number of requests to one address that are getting a connection at a time. */
const MAX_DIALLING = 4;

/** The requests to one address that have no connection yet. */
interface Queue {
  /** Their number, with those that have their turn. */
  size: number;
  /** Those that wait for their turn, in order. */
  readonly waiting: Set<PromiseWithResolvers<void>>;
}

/**
 * Limits the handshakes of a pool. The pool's own limit counts only finished connections. Without this one, each
 * request that has waited for an election or a renewal would shake hands at once, and overload the leader.
 */
export class DialTurns {
  readonly #queues = new Map<string, Queue>();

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
    const queue: Queue = this.#queues.get(address) ?? { size: 0, waiting: new Set() };
    this.#queues.set(address, queue);
    let hasLeft = false;
    const leave = () => {
      if (hasLeft) return;
      hasLeft = true;
      queue.waiting.delete(turn);
      if (--queue.size === 0) this.#queues.delete(address);
      if (queue.size - queue.waiting.size < MAX_DIALLING) this.admitNext(address);
    };
    try {
      if (++queue.size > MAX_DIALLING) {
        queue.waiting.add(turn);
        deadline.onEnd(turn.reject);
        await turn.promise;
      }
      return await send(leave);
    } finally {
      leave();
    }
  }

  /** Gives the next request its turn. Call it when a connection has become free: that needs no handshake. */
  admitNext(address: string): void {
    const waiting = this.#queues.get(address)?.waiting;
    const [next] = waiting ?? [];
    if (next === undefined) return;
    waiting?.delete(next);
    next.resolve();
  }

  /** Fails the requests that wait. */
  closeAll(): void {
    for (const [address, { waiting }] of this.#queues) {
      for (const { reject } of waiting) reject(closedError(address));
    }
  }
}
