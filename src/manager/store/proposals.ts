import type { Position } from "../../lib/raft/mod.ts";
import { NotLeaderError, OutcomeUnknownError } from "./errors.ts";

/** A caller that waits for an entry to be committed. */
interface Proposal<Result> {
  readonly term: number;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: Error) => void;
}

/** Waiting callers, by log index. A manager has only proposals of the term that it leads. */
export class Proposals<Result> {
  readonly #waiting = new Map<number, Proposal<Result>>();
  #term = 0;

  get size(): number {
    return this.#waiting.size;
  }

  /** Resolves when an entry with this index and term is applied. */
  wait({ index, term }: Position): Promise<Result> {
    this.#term = term;
    return new Promise((resolve, reject) => this.#waiting.set(index, { term, resolve, reject }));
  }

  /** Resolves the proposal at this position with the state machine's result. */
  applied(position: Position, result: Result): void {
    this.#take(position)?.resolve(result);
  }

  /**
   * Handles an applied entry that is none of these proposals. A proposal at the same index is then in no
   * valid log, and never will be (Log Matching).
   */
  passed(position: Position): void {
    this.#take(position);
  }

  #take({ index, term }: Position): Proposal<Result> | null {
    const proposal = this.#waiting.get(index);
    if (proposal === undefined) return null;
    this.#waiting.delete(index);
    if (proposal.term === term) return proposal;
    proposal.reject(new NotLeaderError(null));
    return null;
  }

  /**
   * Rejects all proposals unless they are of `term`, the term that this manager leads now. The next leader
   * may or may not have their entries. On the minority side of a partition, waiting could take for ever.
   */
  abandonAllBut(term: number | null): void {
    if (this.#waiting.size === 0 || this.#term === term) return;
    this.rejectAll(
      new OutcomeUnknownError(
        "This manager lost leadership before the entry was committed. Retry with the same request ID",
      ),
    );
  }

  rejectAll(error: Error): void {
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const { reject } of waiting) reject(error);
  }
}
