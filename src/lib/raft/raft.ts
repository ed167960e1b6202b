import { assert, present, type Random } from "../../base/mod.ts";
import { Core } from "./core.ts";
import { campaign } from "./election.ts";
import { type Limits, limitsOf } from "./limits.ts";
import { Log } from "./log.ts";
import { MembershipHistory } from "./membership.ts";
import type { Message } from "./message.ts";
import type { Ready } from "./ready.ts";
import { propose, proposeChange, requestRead, transferLeadership } from "./requests.ts";
import { RollCall } from "./roll_call.ts";
import { step } from "./step.ts";
import type { Storage } from "./storage.ts";
import type {
  Complaint,
  HardState,
  MemberId,
  MembershipChange,
  Position,
  Proposed,
  ReadRequested,
  Refusal,
  Role,
  SnapshotMeta,
  Status,
} from "./types.ts";

/** Options of a member. */
export interface RaftOptions {
  /** Which member this is. */
  readonly id: MemberId;
  /** Its disk, as last saved. */
  readonly storage: Storage;
  /** For election timeouts. Members that draw the same numbers hinder each other. */
  readonly random: Random;
  /** The serial that was last recorded beside the storage; 0 if none was. */
  readonly floor: number;
  /** Limits that differ from the defaults. */
  readonly limits?: Partial<Limits>;
  /**
   * Whether the caller knows `id` as a member, from a source that may be newer than this log. A member that
   * was away while others joined needs this: they are not in its log yet. The default is that no id is.
   */
  readonly isNewMember?: (id: MemberId) => boolean;
  /**
   * `hostile`: after a start or an absence, this member asks the others who the members are before it believes
   * one. The default is `honest`, as in the paper.
   */
  readonly formerMembers?: "honest" | "hostile";
}

/** One member. The contract is in `mod.ts`. */
export class Raft {
  readonly #core: Core;
  readonly #rollCall: RollCall | null;
  #saved: HardState;
  #outstanding: Ready | null = null;
  #reads = 0;

  /** Starts with the data on disk, also after a crash. */
  constructor(options: RaftOptions) {
    const { id, storage, random, floor, isNewMember = () => false } = options;
    const log = new Log(storage);
    this.#saved = storage.hardState();
    this.#core = new Core({
      id,
      storage,
      random,
      limits: limitsOf(options.limits ?? {}),
      log,
      history: new MembershipHistory(log),
      isNewMember,
    });
    this.#rollCall = options.formerMembers === "hostile" ? new RollCall(this.#core) : null;
    const lost = lostData(this.#saved, log, floor);
    if (lost !== null) this.#core.becomeDamaged(lost);
  }

  /** The role of this member. */
  get role(): Role {
    return this.#core.role.kind;
  }

  /** Its term. */
  get term(): number {
    return this.#core.term;
  }

  /** The leader, as far as this member knows. */
  get leader(): MemberId | null {
    return this.#core.leader;
  }

  /**
   * Why this member no longer takes part: its disk has lost something that it had promised. Null if it takes
   * part.
   */
  get damage(): string | null {
    return this.#core.damage;
  }

  /** As `Storage.promised`. It grows only when a leader shows that the disk has lost entries. */
  get promised(): Position {
    return this.#core.promised;
  }

  /** Everything that an operator may want to know. */
  status(): Status {
    const { id, log, history, role, term, leader } = this.#core;
    return {
      id,
      role: role.kind,
      term,
      leader,
      last: { term: log.last.term, index: log.last.index },
      commit: log.commit,
      applied: log.applied,
      membership: history.current,
      round: role.kind === "leader" ? role.reads.round : 0,
      peers: role.kind === "leader" ? role.status() : [],
    };
  }

  /**
   * Metadata to store with a snapshot of the state machine as it is now, between two `Ready`s. Null when a
   * leader's snapshot is about to replace it.
   */
  snapshotMeta(): SnapshotMeta | null {
    const { log, history } = this.#core;
    if (log.received !== null) return null;
    const index = log.applied;
    const term = present(log.term(index), `the term of entry ${index}`);
    return { term, index, membership: history.at(index) };
  }

  /**
   * A unit of time passes.
   *
   * @param missed ticks for which the process has stood still before. They count as nobody's silence, but they bring
   * a leader's heartbeat nearer.
   */
  tick(missed = 0): void {
    const core = this.#core;
    if (core.damage !== null) return;
    this.#rollCall?.skip(missed);
    this.#rollCall?.tick();
    if (core.role.kind === "leader") core.role.tick(missed);
    else if (++core.electionElapsed >= core.electionTimeout) campaign(core);
  }

  /**
   * Starts an election without waiting, if this member may lead. For the founder of a cluster and for an only
   * voter: they need not find out that there is no other leader.
   */
  campaign(): void {
    campaign(this.#core);
  }

  /** Takes an entry into the log, if this member leads. */
  propose(data: Uint8Array): Proposed {
    return propose(this.#core, data);
  }

  /** Changes the membership by one member, if this one leads and the change is safe. */
  changeMembership(change: MembershipChange): Proposed {
    return proposeChange(this.#core, change);
  }

  /**
   * Hands the leadership to a different voter. Proposals are refused until that voter has caught up and
   * started an election, or until an election timeout has passed. Returns null when the transfer has begun.
   */
  transferLeadership(to: MemberId): Refusal | null {
    return transferLeadership(this.#core, to);
  }

  /** Asks to read what is committed now. The answer comes in a {@linkcode Ready}. */
  requestRead(): ReadRequested {
    return requestRead(this.#core, ++this.#reads);
  }

  /** Handles a peer's message. Returns a complaint if an honest member cannot have sent it. */
  step(message: Message): Complaint | null {
    return this.#core.damage === null ? step(this.#core, message, this.#rollCall) : null;
  }

  /**
   * The work to do, or null. Do it as `mod.ts` says, then call {@linkcode advance}.
   *
   * @throws {InvariantError} when {@linkcode advance} was not called for the last one
   */
  ready(): Ready | null {
    assert(this.#outstanding === null, "each Ready is advanced over before the next");
    const core = this.#core;
    if (core.damage !== null) return null;
    const { log, role } = core;
    if (role.kind === "leader") role.sendAll();
    const { term, vote } = core;
    const { commit } = log;
    const saved = this.#saved;
    const binds = term !== saved.term || vote !== saved.vote || log.unsaved.length > 0 ||
      log.received !== null;
    const serial = binds ? saved.serial + 1 : saved.serial;
    // The term must be on disk first: a leader that forgets its term could lead the same term twice.
    const mayTell = role.kind === "leader" && term === saved.term && vote === saved.vote;
    const { early = [], late = [] } = Object.groupBy(
      core.outbox,
      ({ kind }) => mayTell && LEADERS.includes(kind) ? "early" : "late",
    );
    const ready: Ready = {
      early,
      chunks: core.chunks,
      snapshot: log.received,
      entries: [...log.unsaved],
      hardState: binds || commit !== saved.commit ? { term, vote, commit, serial } : null,
      mustSync: binds,
      messages: late,
      committed: log.unapplied(core.limits.maxApplyBytes),
      reads: role.kind === "leader" ? role.reads.takeConfirmed() : [],
      lostReads: core.lostReads,
    };
    if (isNothing(ready)) return null;
    core.chunks = [];
    core.outbox = [];
    core.lostReads = [];
    this.#outstanding = ready;
    return ready;
  }

  /**
   * Marks all of the last {@linkcode Ready} as done.
   *
   * @throws {InvariantError} when there is none
   */
  advance(): void {
    const ready = present(this.#outstanding, "the Ready to advance over");
    this.#outstanding = null;
    const core = this.#core;
    const { log, history } = core;
    const last = ready.committed.at(-1);
    if (ready.hardState !== null) this.#saved = ready.hardState;
    log.saved(ready.snapshot, ready.entries);
    if (last !== undefined) log.appliedTo(last.index);
    history.appliedTo(log.applied);
    if (core.role.kind === "leader") core.role.advanced(ready.committed);
  }
}

/** Messages that only a leader sends, and that do not depend on the data on its own disk. */
const LEADERS: readonly Message["kind"][] = ["append", "heartbeat", "snapshot-part"];

/** Says how the disk has lost data that was promised; null if it has not. */
function lostData(hardState: HardState, log: Log, floor: number): string | null {
  const { commit, serial } = hardState;
  if (serial < floor) {
    return `Write ${floor} was acknowledged, but the disk only has write ${serial}: it has lost data`;
  }
  if (commit > log.last.index) {
    return `Entry ${commit} was committed, but the log ends at entry ${log.last.index}: the disk ` +
      "has lost data";
  }
  return null;
}

function isNothing(ready: Ready): boolean {
  return ready.hardState === null && ready.snapshot === null &&
    [
      ready.early,
      ready.chunks,
      ready.entries,
      ready.messages,
      ready.committed,
      ready.reads,
      ready.lostReads,
    ].every((list) => list.length === 0);
}
