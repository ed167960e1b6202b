import { Backoff, RoundTripEstimator } from "../../base/mod.ts";
import type { TlsDialError } from "../../lib/tls/mod.ts";
import { MAX_SLACK_MS } from "../../protocol/mod.ts";

/** Further time for each try. A new connection needs three round trips, and each lost packet costs two more. */
const FURTHER = { firstMs: 4_000, longestMs: 16_000 };
/** Maximum time of an answer which shows that the link is not slow. */
const QUICK_MS = 500;
/** Minimum time of a failed try that says something about the link. The last try before a deadline is shorter. */
const TELLING_MS = 3_000;
/** Minimum measured timeout that the usual limits do not cover. */
const SLOW_MS = 1_500;
/** Number of measured timeouts that a try gets in addition: enough for a handshake, or for two retransmissions. */
const SLACK_TIMEOUTS = 3;
/** Granularity of the measured slack. Each change costs a whole report. */
const STEP_MS = 5_000;

/** What is known about the line apart from the requests themselves. */
export interface LineFacts {
  /** Within a site, a late answer means a busy leader and not a full line. */
  readonly isLeaderFar: boolean;
  /** The round trip of pings, which also pass while there is no connection; 0: unknown. */
  readonly roundTripMs: number;
}

/**
 * Lets time-outs grow on a link with a long round trip, such as a satellite's or a full uplink. Without a measurement, only a manager
 * that has accepted the connection gets more time. A longer wait for a dead one would delay the return after an outage.
 */
export class SlowLink {
  readonly #steps = new Backoff(FURTHER);
  #slackMs = 0;
  /** Where the last try was too short. */
  #address: string | null = null;
  readonly #line: LineFacts;
  #reports = new RoundTripEstimator();

  constructor(line: LineFacts = { isLeaderFar: false, roundTripMs: 0 }) {
    this.#line = line;
  }

  /** The further time that measured round trips justify. */
  get measuredSlackMs(): number {
    const timeoutMs = Math.max(this.#reports.timeoutMs, 2 * this.#line.roundTripMs);
    if (timeoutMs < SLOW_MS) return 0;
    return Math.min(MAX_SLACK_MS, Math.ceil(SLACK_TIMEOUTS * timeoutMs / STEP_MS) * STEP_MS);
  }

  /** Further time that a try gets; 0 on a usual link. */
  get slackMs(): number {
    return Math.max(this.#slackMs, this.measuredSlackMs);
  }

  /** A try at this address has failed. `slackMs` is the further time that it had. */
  failed(
    address: string,
    error: TlsDialError,
    { tookMs, slackMs }: { readonly tookMs: number; readonly slackMs: number },
  ): void {
    if (tookMs < TELLING_MS) return;
    if (error.code === "timeout" && !error.isLate) this.#reports = new RoundTripEstimator();
    if (error.isLate) {
      this.#address = address;
      // Tries that ran side by side count once.
      if (slackMs >= this.#slackMs) this.#slackMs = this.#steps.next();
    } else if (error.code === "timeout" && address === this.#address) this.#reset();
  }

  /** A try has got its answer after this time. Only reports are samples: other requests may take the leader long. */
  answered(tookMs: number, { isReport = false }: { readonly isReport?: boolean } = {}): void {
    if (tookMs < QUICK_MS) this.#reset();
    if (isReport && this.#line.isLeaderFar) this.#reports.sample(tookMs);
  }

  #reset(): void {
    this.#reports = new RoundTripEstimator();
    this.#steps.reset();
    this.#slackMs = 0;
  }
}
