import { type DialRequest, TlsDialError } from "../../lib/tls/mod.ts";
import { type Claimant, type LeaderCheckOptions, READINESS } from "./leader_check.ts";

/** Minimum time between two questions to one manager, however many requests wait. */
const MIN_INTERVAL_MS = 50;
/** How long after its last answer a leader counts as busy, and not as silent. */
const BUSY_MS = 1_000;

/** Ports and callbacks of {@linkcode LeaderWatch}. */
export interface LeaderWatchOptions
  extends Omit<LeaderCheckOptions, "keys" | "routes" | "connectedWitnessesOf"> {
  /** How long to wait for the followers to report an election, before they are asked. */
  readonly searchDelayMs: (address: string) => number;
  /** Addresses of the managers other than the one at this address. */
  readonly othersThan: (address: string) => readonly string[];
  /** A manager answers as the leader. Resolves with whether this node accepts it. */
  readonly adopt: (claimant: Claimant) => Promise<boolean>;
}

/**
 * Ends requests that wait at a manager which has died without a word, as after a power cut. Silence alone does
 * not tell such a manager from a busy one. So a request waits on until a different manager has proved that it
 * leads. Sending it to several managers instead would double the work of a leader that is busy already.
 *
 * Normally `ElectionWatch` reports the new leader. Asking the other managers is the fallback.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  /** The requests under way, with their addresses. */
  readonly #waiting = new Map<AbortController, string>();
  /** Monotonic time from which each address may be asked again. */
  readonly #nextAtMs = new Map<string, number>();
  /** The last answer of a leader, with its monotonic time. */
  #answered = { address: "", atMs: 0 };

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
   * Sends a request. After `patienceMs` and the search delay without any answer, it asks the other managers whether they lead, twice
   * in each `patienceMs`, and less often the longer it has waited.
   *
   * @throws {TlsDialError} `closed` when one of them does; otherwise what `ask` throws
   */
  async during<Answer>(
    request: DialRequest & { readonly signal: AbortSignal },
    patienceMs: number,
    ask: (request: DialRequest) => Promise<Answer>,
  ): Promise<Answer> {
    const { clock, othersThan, searchDelayMs } = this.#options;
    const replaced = new AbortController();
    const look = () => {
      const waitedMs = clock.monotonicMs() - beganMs;
      if (waitedMs >= searchDelayMs(request.address) && !this.isBusy(request.address, patienceMs)) {
        for (const other of othersThan(request.address)) void this.#probe(other);
      }
      cancel = clock.schedule(Math.max(patienceMs / 2, waitedMs / 8), look);
    };
    const beganMs = clock.monotonicMs();
    let cancel = clock.schedule(patienceMs, look);
    this.#waiting.set(replaced, request.address);
    try {
      const signal = AbortSignal.any([request.signal, replaced.signal]);
      return await ask({ ...request, signal });
    } finally {
      cancel();
      this.#waiting.delete(replaced);
    }
  }

  /** Aborts the requests that wait at any manager but the new leader at this address. */
  moveTo(address: string): void {
    for (const [request, silent] of this.#waiting) {
      if (silent === address) continue;
      const message = `${silent} is unreachable, and ${address} is now the leader`;
      request.abort(new TlsDialError("closed", silent, message));
    }
  }

  async #probe(address: string): Promise<void> {
    const { dialer, clock, headers, adopt, slackMs } = this.#options;
    if (clock.monotonicMs() < (this.#nextAtMs.get(address) ?? 0)) return;
    this.#nextAtMs.set(address, Infinity);
    try {
      const timeoutMs = READINESS.timeoutMs + slackMs();
      const { status, peer } = await dialer.request({
        ...READINESS,
        timeoutMs,
        address,
        headers: headers(),
      });
      if (status === 200 && await adopt({ ...peer, address, refuses: false })) this.moveTo(address);
    } catch (error) {
      if (!(error instanceof TlsDialError)) throw error;
    } finally {
      this.#nextAtMs.set(address, clock.monotonicMs() + MIN_INTERVAL_MS);
    }
  }
}
