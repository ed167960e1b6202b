import { assert, type Random } from "../../base/mod.ts";
import { Leadership } from "./leadership.ts";
import type { Limits } from "./limits.ts";
import type { Log } from "./log.ts";
import { type MembershipHistory, reachedByMajority } from "./membership.ts";
import type { Message } from "./message.ts";
import type { Storage } from "./storage.ts";
import {
  type Entry,
  isBefore,
  type MemberId,
  NO_BYTES,
  type Position,
  type SnapshotChunk,
  type SnapshotMeta,
} from "./types.ts";

type WithoutAddress<M> = M extends Message ? Omit<M, "from" | "to"> : never;

/** A message before it is addressed. */
export type Letter = WithoutAddress<Message>;

/** Asks for votes, or asks whether it would get them. */
export interface Candidacy {
  readonly kind: "pre-candidate" | "candidate";
  readonly answers: Map<MemberId, "granted" | "refused">;
}

/** Follows the leader, if there is one. */
export interface Following {
  readonly kind: "follower";
}

/** A snapshot that has arrived in part. */
export interface Incoming {
  readonly from: MemberId;
  readonly term: number;
  readonly place: Position;
  next: number;
}

/**
 * All that one member knows (paper, figure 2), and its changes of role. The rules of each role are in
 * `election.ts`, `follower.ts` and `leadership.ts`.
 */
export class Core {
  readonly id: MemberId;
  readonly limits: Limits;
  readonly log: Log;
  readonly history: MembershipHistory;
  readonly storage: Storage;
  readonly #random: Random;
  readonly #isNewMember: (id: MemberId) => boolean;

  #term: number;
  #vote: MemberId | null;
  role: Following | Candidacy | Leadership = { kind: "follower" };
  /** The leader of this term, if known. */
  leader: MemberId | null = null;
  /** Ticks since this member last heard the leader, voted for a candidate, or changed its role. */
  electionElapsed = 0;
  /**
   * Value of `electionElapsed` at which this member starts an election. It is random, so that members rarely
   * start one at the same time.
   */
  electionTimeout: number;
  incoming: Incoming | null = null;
  outbox: Message[] = [];
  chunks: SnapshotChunk[] = [];
  lostReads: number[] = [];
  /** Why this member must not take part any longer. */
  damage: string | null = null;
  /** As `Storage.promised`. */
  promised: Position;

  constructor(
    options: {
      readonly id: MemberId;
      readonly storage: Storage;
      readonly random: Random;
      readonly limits: Limits;
      readonly log: Log;
      readonly history: MembershipHistory;
      readonly isNewMember: (id: MemberId) => boolean;
    },
  ) {
    this.id = options.id;
    this.storage = options.storage;
    this.#random = options.random;
    this.limits = options.limits;
    this.log = options.log;
    this.history = options.history;
    this.#isNewMember = options.isNewMember;
    const { term, vote } = options.storage.hardState();
    this.promised = options.storage.promised();
    this.#term = Math.max(term, this.promised.term);
    this.#vote = this.#term === term ? vote : null;
    this.electionTimeout = this.#drawTimeout();
  }

  get term(): number {
    return this.#term;
  }

  get vote(): MemberId | null {
    return this.#vote;
  }

  /** Whether this member may be elected. */
  get mayLead(): boolean {
    return this.damage === null && this.log.received === null &&
      this.history.current.voters.includes(this.id) && !isBefore(this.log.last, this.promised);
  }

  /** Whether a leader was heard so recently that no election is needed (thesis, 4.2.3). */
  get hearsLeader(): boolean {
    return this.leader !== null && this.electionElapsed < this.limits.electionTicks;
  }

  /** Whether messages from `id` count. A member without a membership listens to every sender. */
  isMember(id: MemberId): boolean {
    const { voters, learners } = this.history.current;
    return voters.length === 0 || voters.includes(id) || learners.includes(id) ||
      this.#isNewMember(id);
  }

  /** Addresses a message and puts it into the outbox. */
  send(to: MemberId, letter: Letter): void {
    this.outbox.push({ from: this.id, to, ...letter });
  }

  /** Appends an entry to the leader's own log. */
  append(kind: Entry["kind"], data: Uint8Array): Position {
    const position = { term: this.#term, index: this.log.last.index + 1 };
    const entries = [{ ...position, kind, data }];
    this.log.append(entries);
    this.history.appended(entries);
    return position;
  }

  /** Replaces conflicting entries with the leader's (paper, figure 2, AppendEntries 3 and 4). */
  overwrite(entries: readonly Entry[]): void {
    const [first] = entries;
    if (first === undefined) return;
    assert(this.role.kind !== "leader", "a leader only appends");
    if (first.index <= this.log.last.index) {
      this.log.truncateFrom(first.index);
      this.history.truncatedFrom(first.index);
    }
    this.log.append(entries);
    this.history.appended(entries);
  }

  /** Replaces the log with a leader's snapshot. */
  restore(meta: SnapshotMeta): void {
    assert(this.role.kind === "follower", "only a follower takes a snapshot");
    this.log.restore(meta);
    this.history.restored(meta.index, meta.membership);
    this.incoming = null;
  }

  /** Becomes a follower, in this term or a later one. */
  becomeFollower(term: number, leader: MemberId | null): void {
    this.#enterTerm(term);
    this.#leaveRole();
    this.role = { kind: "follower" };
    this.leader = leader;
    this.#restartElectionTimer();
  }

  /** Asks whether it would win, without disturbing the other members. */
  becomePreCandidate(): void {
    assert(this.mayLead && this.role.kind !== "leader", "only a voter stands for election");
    this.#leaveRole();
    this.role = { kind: "pre-candidate", answers: new Map() };
    this.leader = null;
    this.#restartElectionTimer();
  }

  /** Starts an election in the next term. */
  becomeCandidate(): void {
    assert(this.mayLead && this.role.kind !== "leader", "only a voter stands for election");
    this.#leaveRole();
    this.#enterTerm(this.#term + 1);
    this.grantVote(this.id);
    this.role = { kind: "candidate", answers: new Map() };
    this.leader = null;
    this.#restartElectionTimer();
  }

  /** Becomes the leader of the term for which a majority has elected it. */
  becomeLeader(): void {
    assert(this.role.kind === "candidate", `a ${this.role.kind} is not elected`);
    assert(this.#vote === this.id, "a leader has voted for itself");
    const { answers } = this.role;
    const ayes = this.history.current.voters.map((id) => answers.get(id) === "granted" ? 1 : 0);
    assert(reachedByMajority(ayes) === 1, "a leader has a majority");
    this.leader = this.id;
    const leadership = new Leadership(this);
    this.role = leadership;
    this.#restartElectionTimer();
    // Entries of earlier terms count as committed only when an entry of this term does (paper, 5.4.2).
    // Without this entry, reads (thesis, 6.4) and membership changes would have to wait for the next write.
    this.append("noop", NO_BYTES);
    leadership.trackMembers();
  }

  /** Votes in this term. */
  grantVote(candidate: MemberId): void {
    assert(this.#vote === null || this.#vote === candidate, "a member votes once in a term");
    this.#vote = candidate;
  }

  /** Stops taking part: an answer could break a promise that the disk has forgotten. */
  becomeDamaged(reason: string): void {
    this.#leaveRole();
    this.role = { kind: "follower" };
    this.damage = reason;
    this.leader = null;
    this.outbox = [];
    this.chunks = [];
    this.incoming = null;
  }

  #enterTerm(term: number): void {
    assert(term >= this.#term, `term goes back from ${this.#term} to ${term}`);
    if (term === this.#term) return;
    this.#term = term;
    this.#vote = null;
  }

  #leaveRole(): void {
    if (this.role.kind === "leader") this.lostReads.push(...this.role.reads.drain());
  }

  #restartElectionTimer(): void {
    this.electionElapsed = 0;
    this.electionTimeout = this.#drawTimeout();
  }

  /**
   * The longest timeout decides how long writes can stall. So the range is half as wide as usual: a little
   * randomness prevents most split votes (paper, 9.3), and `onVote` ends the others early.
   */
  #drawTimeout(): number {
    const { electionTicks } = this.limits;
    return electionTicks + this.#random.below(Math.ceil(electionTicks / 2));
  }
}
