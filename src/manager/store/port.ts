import type { Frame } from "../../base/mod.ts";
import type { MemberId, PeerStatus, Role } from "../../lib/raft/mod.ts";
import type { LeaderHint } from "./errors.ts";

/** Receives the committed entries, in log order. The caller provides it. */
export interface StateMachine<Result> {
  /** Applies one committed entry. If it throws, this member stops: it never goes on without an entry. */
  apply(entry: Uint8Array): Result;
  /** The whole state as it is now. The store reads one slice in a turn, and applies entries in between. */
  captureSnapshot(): Iterable<Uint8Array>;
  /** Begins to read a snapshot beside the present state. The store may drop it unfinished. */
  beginRestore(): SnapshotRestore;
}

/** A snapshot that a {@linkcode StateMachine} reads while it arrives, so that no turn takes long. */
export interface SnapshotRestore {
  /** Reads the next bytes. They may end anywhere. */
  push(part: Uint8Array): void;
  /** Replaces the state with that of the snapshot. */
  finish(): void;
}

/** A manager's leadership: its state machine holds everything that was acknowledged before. */
export interface Leadership {
  /** The term that it leads. No two managers lead the same term. */
  readonly term: number;
}

/** Options of a proposal. */
export interface ProposeOptions {
  /**
   * Propose only as the leader of this term. A decision of one term must not be written in a later one: a
   * different manager may have led in between and decided differently.
   */
  readonly term?: number;
}

/** A replicated log in front of a {@linkcode StateMachine}. */
export interface Store<Result> {
  /** Whether {@linkcode Store.leadership} is set. With one manager it always is. */
  readonly isLeader: boolean;
  /** This manager's leadership; `null` when it does not lead. A leader that is cut off notices it late. */
  readonly leadership: Leadership | null;
  /** The leader, as far as this manager knows. It may be this manager. */
  readonly leader: LeaderHint | null;
  /**
   * Appends an entry. Resolves with the state machine's result, once the entry is durable on a majority of
   * the managers' disks. The bytes must not change afterwards.
   *
   * @throws {NotLeaderError} when the entry is not in the log and never will be: ask the leader
   * @throws {OutcomeUnknownError} when the leadership was lost before the commit: repeat the request under
   * the same request id
   * @throws {StoreRefusedError} `overloaded`, `too-large`, `transferring` or `closing`
   * @throws {StoreFailedError | DataLostError} when this manager has failed; whether the entry is durable is
   * unknown
   */
  propose(entry: Uint8Array, options?: ProposeOptions): Promise<Result>;
  /**
   * Resolves when the state machine may be read. For this turn of the event loop it holds everything that any
   * manager had acknowledged before the call (ReadIndex; no clock is trusted).
   *
   * @throws {NotLeaderError} when this manager does not lead, or cannot prove that it still does
   * @throws {StoreRefusedError} `overloaded` or `closing`
   * @throws {StoreFailedError | DataLostError} when this manager has failed
   */
  read(): Promise<void>;
  /**
   * Calls `listener` after each applied batch of entries, whichever manager led, and before their proposers
   * get an answer. The list of results is empty when a snapshot has replaced the state. Call the returned
   * function to stop. A listener that throws ends the store.
   */
  watch(listener: (results: readonly Result[]) => void): () => void;
  /**
   * Calls `listener` whenever {@linkcode Store.leadership} changes, and at once if this manager leads now.
   * Use it to begin and end a leader's duties. Each duty writes with `propose(entry, leadership)`, because a
   * leader may be deposed before it notices.
   */
  watchLeadership(listener: (leadership: Leadership | null) => void): () => void;
  /**
   * Calls `listener` at once, and whenever the known leader changes; with `null` during an election. This manager
   * is named only when it has its {@linkcode Store.leadership}.
   */
  watchLeader(listener: (id: MemberId | null) => void): () => void;
  /** The status as this manager sees it. */
  status(): StoreStatus;
  /**
   * Checks whether these members could decide without any others. Resolves with an empty list as soon as a
   * majority of them has answered a heartbeat that was sent after the call. Otherwise it resolves after an
   * election timeout, with the members that have not answered.
   *
   * @throws {NotLeaderError | StoreRefusedError | StoreFailedError | DataLostError} as `read`
   */
  missingAmong(members: readonly MemberId[]): Promise<readonly MemberId[]>;
  /**
   * Adds a learner: a member that receives everything and does not vote. Resolves when that is committed.
   *
   * @throws {NotLeaderError | OutcomeUnknownError | StoreFailedError} as `propose`
   * @throws {StoreRefusedError} with the reason, and with what to do instead
   */
  addLearner(id: MemberId): Promise<void>;
  /**
   * Makes a learner a voter, once it has caught up (`not-caught-up`: try again). Otherwise as `addLearner`.
   */
  promote(id: MemberId): Promise<void>;
  /** Removes a member. A leader that removes itself leads until that is committed. */
  remove(id: MemberId): Promise<void>;
  /**
   * Hands the leadership to `to`, or to the voter with most of the log. Resolves when this manager no longer
   * leads, or when `to` is this manager.
   *
   * @throws {NotLeaderError} when this manager does not lead
   * @throws {StoreRefusedError} when it still leads after an election timeout, or when no other voter is
   * heard
   */
  transferLeadership(to?: MemberId): Promise<void>;
  /** Hands over the leadership, finishes open proposals, and closes the files. Never throws. */
  close(): Promise<void>;
}

/** A member as the leader knows it. */
export interface MemberStatus extends Omit<PeerStatus, "silentTicks" | "round"> {
  /** Number of entries that it is behind the leader's log. */
  readonly lag: number;
  /** Time since it last answered; `null` if it has not answered since this manager leads. */
  readonly silentMs: number | null;
  /** Whether it has answered within an election timeout. Otherwise it counts as dead. */
  readonly isHeard: boolean;
}

/** Status of a store, for an operator. */
export interface StoreStatus {
  /** This member. */
  readonly id: MemberId;
  /** Its role. */
  readonly role: Role;
  /** Its term. */
  readonly term: number;
  /** The leader, as far as it knows. */
  readonly leader: LeaderHint | null;
  /** Index of the last entry in its log. */
  readonly lastIndex: number;
  /** Index up to which every entry is committed. */
  readonly commitIndex: number;
  /** Index up to which every entry is applied. */
  readonly appliedIndex: number;
  /** Index of the last entry in the newest snapshot. */
  readonly snapshotIndex: number;
  /** Members that vote. */
  readonly voters: readonly MemberId[];
  /** Members that are catching up. */
  readonly learners: readonly MemberId[];
  /** The other members, on a leader; empty elsewhere. */
  readonly members: readonly MemberStatus[];
  /**
   * Number of voters heard now that may fail and still leave a majority; `null` if this manager does not
   * lead.
   */
  readonly mayLose: number | null;
}

/**
 * Carries messages between managers. Frames may be lost, doubled, delayed and reordered. Their kinds are
 * below 240. Pieces of snapshots have their own lane, `snapshot`, so that no heartbeat waits behind one.
 */
export interface RaftTransport {
  /**
   * Passes every incoming frame to `receiver`, with the sender that the connection has proved. A frame counts
   * against the sender's window until `receiver` returns. `null` removes the receiver.
   */
  listen(receiver: ((from: MemberId, frame: Frame) => void) | null): void;
  /**
   * Sends the frames, or drops them. It never waits, and buffers a limited number of bytes for a slow member.
   */
  send(to: MemberId, frames: readonly Frame[], lane: "log" | "snapshot"): void;
  /** Sets the members to keep connections to. Others are connected to when there is something to send. */
  setPeers(ids: readonly MemberId[]): void;
}
