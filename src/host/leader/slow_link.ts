import { Backoff } from "../../base/mod.ts";
import type { TlsDialError } from "../../lib/tls/mod.ts";

/** Further time for each try. A new connection needs three round trips, and each lost packet costs two more. */
const FURTHER = { firstMs: 4_000, longestMs: 16_000 };
/** Maximum time of an answer which shows that the link is not slow. */
const QUICK_MS = 500;
/** Minimum time of a failed try that says something about the link. The last try before a deadline is shorter. */
const TELLING_MS = 3_000;

/**
 * Lets time-outs grow on a link with a long round trip, such as a satellite's. Only a manager that has accepted the
 * connection gets more time. A longer wait for a dead one would delay the return after an outage.
 */
export class SlowLink {
  readonly #steps = new Backoff(FURTHER);
  #slackMs = 0;
  /** Where the last try was too short. */
  #address: string | null = null;

  /** Further time that a try gets; 0 on a usual link. */
  get slackMs(): number {
    return this.#slackMs;
  }

  /** A try at this address has failed. `slackMs` is the further time that it had. */
  failed(
    address: string,
    error: TlsDialError,
    { tookMs, slackMs }: { readonly tookMs: number; readonly slackMs: number },
  ): void {
    if (tookMs < TELLING_MS) return;
    if (error.isLate) {
      this.#address = address;
      // Tries that ran side by side count once.
      if (slackMs >= this.#slackMs) this.#slackMs = this.#steps.next();
    } else if (error.code === "timeout" && address === this.#address) this.#reset();
  }

  /** A try has got its answer after this time. */
  answered(tookMs: number): void {
    if (tookMs < QUICK_MS) this.#reset();
  }

  #reset(): void {
    this.#steps.reset();
    this.#slackMs = 0;
  }
}
