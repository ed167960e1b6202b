/**
 * Protects a member that was away from members that were removed meanwhile. Its log still names them, so
 * they could make it take any term and any entries, and then win an election with those. Raft has no remedy,
 * because it assumes honest members.
 *
 * So a member that is out of touch asks the other voters who the members are. It listens to a sender
 *
 * 1. at once, if more than half of the other voters count it as a member;
 * 2. after a wait for the silent ones, if more of them count it as a member than say that it was removed.
 *
 * All other messages are dropped, which Raft always tolerates. A former member that is the only one to answer
 * is believed: it looks exactly like the other half of a true majority.
 */
import type { Core } from "./core.ts";
import type { RollCallReply } from "./message.ts";
import type { MemberId } from "./types.ts";

/** How long a member stays in touch without a leader, in election timeouts. No ordinary failover waits. */
const GRACE_TIMEOUTS = 8;
/** How long to wait for silent voters, in election timeouts. Their connections may have to be made first. */
const PATIENCE_TIMEOUTS = 4;

/** A sender that was heard lately. Times are in ticks. */
interface Speaker {
  readonly since: number;
  last: number;
  reply: RollCallReply | null;
}

/** One member's questions, and the answers. */
export class RollCall {
  readonly #core: Core;
  readonly #speakers = new Map<MemberId, Speaker>();
  #now = 0;
  #inTouchUntil = 0;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Asks the other voters at each heartbeat, while this member is out of touch. */
  tick(): void {
    const { electionTicks, heartbeatTicks } = this.#core.limits;
    if (this.#knowsMembers()) this.#inTouchUntil = this.#now + GRACE_TIMEOUTS * electionTicks;
    for (const [id, speaker] of this.#speakers) {
      if (this.#now - speaker.last > PATIENCE_TIMEOUTS * electionTicks) this.#speakers.delete(id);
      if (this.#isInTouch) speaker.reply = null;
    }
    if (this.#now++ % heartbeatTicks !== 0 || this.#isInTouch) return;
    for (const id of this.#others) this.#ask(id);
  }

  /** The member has stood still for this many ticks. */
  skip(ticks: number): void {
    if (this.#others.length === 0 || ticks < GRACE_TIMEOUTS * this.#core.limits.electionTicks) {
      return;
    }
    this.#inTouchUntil = 0;
    this.#speakers.clear();
    this.#core.becomeFollower(this.#core.term, null);
  }

  /** Takes an answer. */
  take(reply: RollCallReply): void {
    this.#hear(reply.from).reply = reply;
  }

  /** Whether a message that has just come from this member counts. */
  admits(from: MemberId): boolean {
    const { history, hearsLeader, leader, limits, log } = this.#core;
    // Do not wait for the next tick: a leader that is about to stop could no longer vouch for its successor.
    if (!this.#isInTouch && !this.#speakers.has(from)) this.#ask(from);
    const { since } = this.#hear(from);
    if (hearsLeader && leader === from) return true;
    const { voters, learners } = history.current;
    // The caller has vouched for it. While a leader feeds the log, the caller's source is the older one: it may not have applied a removal yet.
    if (!voters.includes(from) && !learners.includes(from)) return !hearsLeader;
    if (this.#isInTouch) return true;
    const replies = this.#others.filter((id) => id !== from)
      .flatMap((id) => this.#speakers.get(id)?.reply ?? []);
    const against =
      replies.filter(({ commit, membership }) =>
        commit > log.commit && commit >= history.currentIndex &&
        ![...membership.voters, ...membership.learners].includes(from)
      ).length;
    const inFavour = 1 + replies.length - against;
    if (inFavour > new Set([from, ...this.#others]).size / 2) return true;
    return inFavour > against && this.#now - since >= PATIENCE_TIMEOUTS * limits.electionTicks;
  }

  get #isInTouch(): boolean {
    return this.#now < this.#inTouchUntil;
  }

  get #others(): readonly MemberId[] {
    return this.#core.history.current.voters.filter((id) => id !== this.#core.id);
  }

  /** To hear a leader is not enough: the log names former members until it has caught up. */
  #knowsMembers(): boolean {
    const { id, leader, hearsLeader, log } = this.#core;
    if (leader === null || !hearsLeader) return false;
    if (leader === id || this.#isInTouch) return true;
    return log.commit >= (this.#speakers.get(leader)?.reply?.commit ?? Infinity);
  }

  #ask(id: MemberId): void {
    this.#core.send(id, { kind: "roll-call", term: this.#core.term });
  }

  #hear(id: MemberId): Speaker {
    const speaker = this.#speakers.get(id) ?? { since: this.#now, last: this.#now, reply: null };
    speaker.last = this.#now;
    this.#speakers.set(id, speaker);
    return speaker;
  }
}

/** Tells a member who the members are, as far as that is committed. */
export function onRollCall(core: Core, from: MemberId): void {
  const { history, log: { commit }, term } = core;
  core.send(from, { kind: "roll-call-reply", term, commit, membership: history.at(commit) });
}
