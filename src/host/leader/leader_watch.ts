import { type DialRequest, TlsDialError } from "../../lib/tls/mod.ts";
import { type Claimant, type LeaderCheckOptions, READINESS } from "./leader_check.ts";

/** Minimum time between two questions to one manager, however many requests wait. */
const MIN_INTERVAL_MS = 50;
/**
 * How long a manager is left alone for each millisecond that its answer took beyond that interval and the round trip, and the longest such rest.
 * On starved cores every request is late, and the questions would cost as much as the requests.
 */
const REST = { factor: 8, longestMs: 2_000 } as const;
/** How long after its last answer a leader counts as busy, and not as silent. */
const BUSY_MS = 1_000;

/** Ports and callbacks of {@linkcode LeaderWatch}. */
export interface LeaderWatchOptions extends Omit<LeaderCheckOptions, "keys" | "routes"> {
  /** Addresses of the managers other than the one at this address. */
  readonly othersThan: (address: string) => readonly string[];
  /** A manager answers as the leader. Resolves with whether this node accepts it. */
  readonly adopt: (claimant: Claimant) => Promise<boolean>;
}

/**
 * Ends requests that wait at a manager which has died without a word, as after a power cut. Silence alone does
 * not tell such a manager from a busy one. So a request waits on until a different manager has proved that it
 * leads. Sending it to several managers instead would double the work of a leader that is busy already.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  /** The requests under way, with their addresses. */
  readonly #waiting = new Map<AbortController, string>();
  /** Monotonic time from which each address may be asked again. */
  readonly #nextAtMs = new Map<string, number>();
  /** The last answer of a leader, with its monotonic time. */
  #answered = { address: "", atMs: 0 };
  /** The time of the quickest answer so far. Distance delays every answer, and load only some. */
  #roundTripMs = Infinity;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
  }

  /** The leader at this address has answered a request. */
  noteAnswer(address: string): void {
    this.#answered = { address, atMs: this.#options.clock.monotonicMs() };
  }

  /** Whether requests wait, while the leader at this address has answered a different one within `withinMs`. */
  isBusy(address: string, withinMs: number = BUSY_MS): boolean {
    return this.#waiting.size > 0 && this.#answered.address === address &&
      this.#options.clock.monotonicMs() - this.#answered.atMs < withinMs;
  }

  /**
   * Sends a request. After `patienceMs` without any answer, it asks the other managers whether they lead, twice
   * in each `patienceMs`, and less often the longer it has waited.
   *
   * @throws {TlsDialError} `closed` when one of them does; otherwise what `ask` throws
   */
  async during<Answer>(
    request: DialRequest & { readonly signal: AbortSignal },
    patienceMs: number,
    ask: (request: DialRequest) => Promise<Answer>,
  ): Promise<Answer> {
    const { clock, othersThan } = this.#options;
    const replaced = new AbortController();
    const look = () => {
      if (!this.isBusy(request.address, patienceMs)) {
        for (const other of othersThan(request.address)) void this.#probe(other);
      }
      cancel = clock.schedule(Math.max(patienceMs / 2, (clock.monotonicMs() - beganMs) / 8), look);
    };
    const beganMs = clock.monotonicMs();
    let cancel = clock.schedule(patienceMs, look);
    this.#waiting.set(replaced, request.address);
    try {
      const signal = AbortSignal.any([request.signal, replaced.signal]);
      const answer = await ask({ ...request, signal });
      this.#noteTime(beganMs);
      return answer;
    } finally {
      cancel();
      this.#waiting.delete(replaced);
    }
  }

  /** An answer has come. Returns how much longer than the round trip it took. */
  #noteTime(askedAtMs: number): number {
    const tookMs = this.#options.clock.monotonicMs() - askedAtMs;
    this.#roundTripMs = Math.min(this.#roundTripMs, tookMs);
    return tookMs - this.#roundTripMs;
  }

  async #probe(address: string): Promise<void> {
    const { dialer, clock, headers, adopt, slackMs } = this.#options;
    if (clock.monotonicMs() < (this.#nextAtMs.get(address) ?? 0)) return;
    this.#nextAtMs.set(address, Infinity);
    const askedAtMs = clock.monotonicMs();
    let restMs = 0;
    try {
      const timeoutMs = READINESS.timeoutMs + slackMs();
      const { status, peer } = await dialer.request({
        ...READINESS,
        timeoutMs,
        address,
        headers: headers(),
      });
      restMs = REST.factor * (this.#noteTime(askedAtMs) - MIN_INTERVAL_MS);
      if (status !== 200 || !await adopt({ ...peer, address, refuses: false })) return;
      for (const [request, silent] of this.#waiting) {
        if (silent === address) continue;
        request.abort(
          new TlsDialError(
            "closed",
            silent,
            `${silent} is unreachable, and ${address} is now the leader`,
          ),
        );
      }
    } catch (error) {
      if (!(error instanceof TlsDialError)) throw error;
    } finally {
      const pauseMs = Math.max(MIN_INTERVAL_MS, Math.min(restMs, REST.longestMs));
      this.#nextAtMs.set(address, clock.monotonicMs() + pauseMs);
    }
  }
}
