import { Backoff, type Cancel, type Clock } from "../../../base/mod.ts";

/** How long a refused password is held back. A company's directory locks an account after a few wrong tries. */
const PAUSES = { firstMs: 120_000, longestMs: 3_600_000 };
/** How long other requests wait for the verdict on a password. A proxy refuses at once, but may wait long for a dead server. */
const TRIAL_MS = 1_000;

/** Decides when a proxy gets the password (RFC 9110 section 15.5.8). */
export class ProxyLogin {
  readonly #clock: Clock;
  readonly #pauses = new Backoff(PAUSES);
  readonly #waiting = new Set<() => void>();
  #refusal: string | null = null;
  #pausedUntilMs = -Infinity;
  #trialUntilMs = -Infinity;
  #isAccepted = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** What the proxy has said to the password, unless it has accepted it since. */
  get refusal(): string | null {
    return this.#refusal;
  }

  /** The same while the password must not be sent. */
  get pausedBy(): string | null {
    return this.#clock.monotonicMs() < this.#pausedUntilMs ? this.#refusal : null;
  }

  /** Calls `proceed` when no other request is trying the password. The caller then looks at {@linkcode pausedBy}. */
  awaitTurn(proceed: () => void): Cancel {
    const nowMs = this.#clock.monotonicMs();
    if (this.#isAccepted || nowMs >= this.#trialUntilMs) {
      this.#trialUntilMs = nowMs + TRIAL_MS;
      proceed();
      return () => {};
    }
    const cancel = (): void => {
      cancelTimer();
      this.#waiting.delete(resume);
    };
    const resume = (): void => {
      cancel();
      proceed();
    };
    const cancelTimer = this.#clock.schedule(this.#trialUntilMs - nowMs, resume);
    this.#waiting.add(resume);
    return cancel;
  }

  /** Notes an answer of the proxy. Null: it has not objected to the password. */
  answered(refusal: string | null): void {
    if (refusal === null) this.#pauses.reset();
    else if (this.pausedBy === null) {
      this.#pausedUntilMs = this.#clock.monotonicMs() + this.#pauses.next();
    }
    this.#refusal = refusal;
    this.#isAccepted = refusal === null;
    for (const resume of [...this.#waiting]) resume();
  }
}
