import { type Clock, isObject, newId, type Random } from "../../base/mod.ts";
import type { Moment } from "../../model/mod.ts";
import { ageMs } from "../../protocol/mod.ts";

/** The latest date that a request can have. It is ahead of every cluster's steady time. */
const LATEST_MS = 999_999_999_999_999;

/**
 * Gives each write an id and a date, so that the leader does it once however often it is sent.
 *
 * The date is an estimate of the cluster's steady time. If it is too low, the request looks old and fails. If it is
 * too high, the leader proves that no try was done, and names the right time. So the estimate errs upwards.
 */
export class RequestMarks {
  readonly #clock: Clock;
  readonly #random: Random;
  #heard: { readonly steadyMs: number; readonly at: Moment } | null = null;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Takes the steady time from an answer of the leader that has just arrived. */
  heard(steadyMs: number): void {
    this.#heard = { steadyMs, at: this.#now() };
  }

  /**
   * Calls `send` with a value for `Agent-Request`, and once more if the leader finds its date too high.
   *
   * @param problemOf reads the body of an answer that is a refusal
   */
  async send<Answer extends { readonly status: number }>(
    send: (mark: string) => Promise<Answer>,
    problemOf: (answer: Answer) => unknown,
  ): Promise<Answer> {
    const id = newId(this.#random);
    const answer = await send(`${id};from=${this.#estimateMs()}`);
    if (answer.status < 400) return answer;
    const problem = await problemOf(answer);
    const steadyMs = isObject(problem) && isObject(problem.details) && problem.details.steadyMs;
    if (typeof steadyMs !== "number") return answer;
    this.heard(steadyMs);
    return await send(`${id};from=${steadyMs}`);
  }

  #estimateMs(): number {
    if (this.#heard === null) return LATEST_MS;
    return Math.floor(this.#heard.steadyMs + ageMs(this.#heard.at, this.#now()));
  }

  /** By both clocks of this host, because the monotonic one stops while it is suspended. */
  #now(): Moment {
    return { timeMs: this.#clock.nowMs(), steadyMs: this.#clock.monotonicMs() };
  }
}
