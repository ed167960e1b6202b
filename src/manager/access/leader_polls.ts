import timers from "node:timers";
import { type Clock, type Id, isId, TurnBudget } from "../../base/mod.ts";
import type { Standing } from "../../lib/tls/mod.ts";
import { LEADER_POLL } from "../../protocol/trust/mod.ts";

/** Maximum number of polls that are answered in one turn of the event loop. A new leader must keep sending heartbeats. */
const ANSWERS_PER_TURN = 32;

/**
 * Holds the hosts' {@linkcode LEADER_POLL} requests until the leader changes. They bypass the API, whose request slots they would
 * fill. The listener's limits for each member bound their number.
 */
export class LeaderPolls {
  readonly #clock: Clock;
  /** The function that answers each poll, with the leader that its host follows. */
  readonly #held = new Map<() => void, Id>();
  readonly #budget = new TurnBudget(timers, ANSWERS_PER_TURN, () => this.#answerOutdated());
  #leaderId: Id | null = null;

  /** Begins without a known leader. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Sets the current leader; null during an election. */
  setLeader(id: Id | null): void {
    this.#leaderId = id;
    this.#answerOutdated();
  }

  /** Answers a member's poll. Returns null for any other request. */
  serve(request: Request, standing: Standing): Promise<Response> | null {
    if (standing !== "member" || request.method !== "GET") return null;
    const followed = request.headers.get(LEADER_POLL.header);
    if (followed === null || new URL(request.url).pathname !== LEADER_POLL.path) return null;
    const { signal } = request;
    return new Promise((resolve) => {
      const answer = (): void => {
        cancel();
        signal.removeEventListener("abort", answer);
        this.#held.delete(answer);
        const headers = { [LEADER_POLL.header]: this.#leaderId ?? LEADER_POLL.none };
        resolve(new Response(null, { status: 204, headers }));
      };
      const cancel = this.#clock.schedule(LEADER_POLL.holdMs, answer);
      if (!isId(followed) || this.#isOutdated(followed) || signal.aborted) return answer();
      signal.addEventListener("abort", answer);
      this.#held.set(answer, followed);
    });
  }

  /** Answers all polls, so that they do not delay the listener's shutdown. */
  close(): void {
    for (const answer of this.#held.keys()) answer();
  }

  #isOutdated(followed: Id): boolean {
    return this.#leaderId !== null && this.#leaderId !== followed;
  }

  #answerOutdated(): void {
    for (const [answer, followed] of this.#held) {
      if (!this.#budget.hasRoom) return;
      if (!this.#isOutdated(followed)) continue;
      this.#budget.spend();
      answer();
    }
  }
}
