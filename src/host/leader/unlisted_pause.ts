import { Backoff, type Clock, pause, type Random } from "../../base/mod.ts";
import { NodeError } from "../../protocol/trust/mod.ts";

/** The first pauses are short, because the answer may have come from a manager that is not the real leader. */
const PAUSES = { firstMs: 1_000, longestMs: 30_000 };

/**
 * Pauses the search for a leader after a restored one has said that it has no record of this host. Each try costs that leader a
 * handshake, and a whole scaling group may be asking. The host still calls now and then, because an operator may remove it.
 */
export class UnlistedPause {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #pauses = new Backoff(PAUSES);
  #last: { readonly failure: NodeError; readonly untilMs: number } | null = null;
  #ended = new AbortController();

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Whether that was the last answer of any leader. */
  get isUnlisted(): boolean {
    return this.#last !== null;
  }

  /** Begins a pause, because the leader at this address has given that answer. Returns why the request has failed. */
  begin(address: string): NodeError {
    const failure = new NodeError(
      "unlisted",
      `${address} was restored from a state that does not list this host. To rejoin, run ` +
        "`agent join` with a new token",
    );
    const nowMs = this.#clock.monotonicMs();
    // Several requests may have been under way.
    const untilMs = this.#last !== null && nowMs < this.#last.untilMs
      ? this.#last.untilMs
      : nowMs + this.#pauses.nextJittered(this.#random);
    this.#last = { failure, untilMs };
    return failure;
  }

  /** Resolves with null when a request may try, or with the failure if the pause outlasts the monotonic time `endMs`. */
  async turn(endMs: number, signal: AbortSignal): Promise<NodeError | null> {
    const waitMs = Math.min(this.#last?.untilMs ?? -Infinity, endMs) - this.#clock.monotonicMs();
    if (waitMs > 0) await pause(this.#clock, waitMs, AbortSignal.any([signal, this.#ended.signal]));
    return this.#last !== null && this.#last.untilMs > endMs ? this.#last.failure : null;
  }

  /** A manager has given a different verdict, or an operator has named another manager. */
  end(): void {
    if (this.#last === null) return;
    this.#last = null;
    this.#pauses.reset();
    this.#ended.abort();
    this.#ended = new AbortController();
  }
}
