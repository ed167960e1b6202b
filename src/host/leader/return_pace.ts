import { type Clock, pause, type Random } from "../../base/mod.ts";

/** How long a host does not wait for its turn, after something on it has needed the leader. */
export const HURRY_MS = 15_000;
/** Maximum time over which hosts spread their return, whatever a leader says. */
const LONGEST_SPREAD_MS = 60_000;
/** Maximum further time for an answer. */
const LONGEST_SLACK_MS = 12_000;

/**
 * Keeps the hosts of a large cluster from coming back all at once. Each costs a new leader two handshakes, and thousands of
 * them would cost it the next election. So a host that has lost its stream waits for a random time, unless a person or a
 * workload needs the leader.
 */
export class ReturnPace {
  readonly #clock: Clock;
  readonly #random: Random;
  #spreadMs = 0;
  #hurriesUntilMs = -Infinity;
  /** The wait that is under way: first for the stream's turn, then for the end of its search. */
  #wait: {
    readonly turn: Promise<void>;
    readonly searched: PromiseWithResolvers<void>;
    readonly end: AbortController;
  } | null = null;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** The time over which all hosts return, as the leader has named it; 0 in a small cluster. */
  get spreadMs(): number {
    return this.#spreadMs;
  }

  set spreadMs(namedMs: number) {
    this.#spreadMs = Math.max(0, Math.min(Math.floor(namedMs), LONGEST_SPREAD_MS));
  }

  /** Further time that a manager gets for an answer, because all hosts may ask at once. */
  get slackMs(): number {
    return Math.min(this.#spreadMs, LONGEST_SLACK_MS);
  }

  /** Whether the host has lost its stream, and has not had its turn to look for a new one. */
  get isWaiting(): boolean {
    return this.#wait !== null;
  }

  /** Resolves when the leader may be looked for; null: now. The stream goes first, so that only one search costs handshakes. */
  turnOf(what: "stream" | "request"): Promise<void> | null {
    return (what === "stream" ? this.#wait?.turn : this.#wait?.searched.promise) ?? null;
  }

  /** The search for a stream has ended, however it went. */
  searched(): void {
    this.#wait?.end.abort();
    this.#wait?.searched.resolve();
    this.#wait = null;
  }

  /** The stream from the leader has ended. */
  streamEnded(): void {
    const hurries = this.#clock.monotonicMs() < this.#hurriesUntilMs;
    if (this.#spreadMs === 0 || hurries || this.#wait !== null) return;
    const end = new AbortController();
    const turn = pause(this.#clock, this.#random.below(this.#spreadMs), end.signal);
    this.#wait = { turn, end, searched: Promise.withResolvers() };
  }

  /** Something needs the leader now. */
  hurry(): void {
    this.#hurriesUntilMs = this.#clock.monotonicMs() + HURRY_MS;
    this.searched();
  }
}
