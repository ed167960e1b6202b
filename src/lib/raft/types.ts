import type { Bytes } from "../../base/mod.ts";

/** Names a member. An id that comes back with an empty disk has made promises: see `Storage.promised`. */
export type MemberId = string;

/** A position in the log. Positions are ordered by term, then by index, as for votes (paper, 5.4.1). */
export interface Position {
  /** Term of the leader that made the entry; 0 only before the first entry. */
  readonly term: number;
  /** 1 is the first entry. */
  readonly index: number;
}

/**
 * Kind of an entry: `data` is the caller's, `noop` begins each term, `membership` holds a
 * {@linkcode Membership}. Only `data` means anything to a state machine.
 */
export type EntryKind = "data" | "noop" | "membership";

/** An entry of the log. */
export interface Entry extends Position {
  /** Kind of the entry. */
  readonly kind: EntryKind;
  /** Opaque, unless the kind is `membership`. */
  readonly data: Uint8Array;
}

/** The members of the cluster. Each id is in one list only, and there only once. */
export interface Membership {
  /** Elect leaders and make entries count as committed. */
  readonly voters: readonly MemberId[];
  /** Receive everything and decide nothing: they are catching up. */
  readonly learners: readonly MemberId[];
}

/**
 * One step from a membership to the next: any majority of the old one and any majority of the new one share a
 * member.
 */
export type MembershipChange =
  | { readonly kind: "add-learner"; readonly id: MemberId }
  | { readonly kind: "promote"; readonly id: MemberId }
  | { readonly kind: "remove"; readonly id: MemberId };

/** State that must survive a crash, beside the log (paper, figure 2). Only the commit index may be lost. */
export interface HardState {
  /** The highest term that this member has seen. */
  readonly term: number;
  /** Candidate that this member voted for in that term. */
  readonly vote: MemberId | null;
  /** Saved so that a restarted member need not wait for a leader to know its state. */
  readonly commit: number;
  /**
   * Grows by 1 with each {@linkcode Ready} that has to be on disk. A second copy elsewhere shows when a disk
   * has silently lost something that was promised: the end of the log, a vote, or the replacement of an
   * entry.
   */
  readonly serial: number;
}

/** Identifies a snapshot, which replaces all entries up to its position. */
export interface SnapshotMeta extends Position {
  /** The membership as of that position. */
  readonly membership: Membership;
}

/** A piece of a snapshot that a leader sends. */
export interface SnapshotChunk {
  /** The snapshot that it is a piece of. */
  readonly meta: SnapshotMeta;
  /** Where the piece begins, in bytes. At 0 a new snapshot begins, and an unfinished one is discarded. */
  readonly offset: number;
  /** The piece. */
  readonly data: Uint8Array;
}

/** A read that may be served as soon as the state machine has applied the entry at `index`. */
export interface ConfirmedRead {
  /** The id that {@linkcode Raft.requestRead} returned. */
  readonly id: number;
  /** Index of the last entry that may have been acknowledged before the request, or a higher one. */
  readonly index: number;
}

/** Why a request was refused. Nothing has changed. */
export interface Refusal {
  /** For a program. */
  readonly code: RefusalCode;
  /** One sentence for a person. */
  readonly reason: string;
}

/** Every reason for a {@linkcode Refusal}. */
export type RefusalCode =
  | "not-leader"
  | "transferring"
  | "overloaded"
  | "too-large"
  | "change-pending"
  | "term-not-begun"
  | "not-a-member"
  | "already-a-member"
  | "not-caught-up"
  | "quorum-at-risk"
  | "last-voter"
  | "too-many-voters";

/** A position in the leader's log. The entry may still be overruled until it is committed. */
export type Proposed =
  | { readonly ok: true; readonly position: Position }
  | { readonly ok: false; readonly refusal: Refusal };

/** A read that waits for its confirmation. */
export type ReadRequested =
  | { readonly ok: true; readonly id: number }
  | { readonly ok: false; readonly refusal: Refusal };

/** A message that an honest member would not have sent: worth a line in the log of errors. */
export interface Complaint {
  /** `malformed`: not a message; `impossible`: it contradicts what Raft guarantees. */
  readonly code: "malformed" | "impossible";
  /** What is wrong with it. */
  readonly reason: string;
}

/** What a member is doing. */
export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

/** What a leader knows about a peer. */
export interface PeerStatus {
  /** Which member. */
  readonly id: MemberId;
  /** Whether it votes. */
  readonly voter: boolean;
  /** The highest index known to be on its disk. */
  readonly match: number;
  /** How entries reach it: searching for its place, streaming, or as a snapshot. */
  readonly state: "probe" | "replicate" | "snapshot";
  /** Ticks since it last answered; `Infinity`: it has not answered this leader in this term. */
  readonly silentTicks: number;
  /** The newest round of heartbeats that it has answered. */
  readonly round: number;
  /** A learner that may be promoted. */
  readonly caughtUp: boolean;
}

/** A member as it sees itself. */
export interface Status {
  /** Which member this is. */
  readonly id: MemberId;
  /** What it is doing. */
  readonly role: Role;
  /** Its term. */
  readonly term: number;
  /** The leader of this term, as far as this member knows. */
  readonly leader: MemberId | null;
  /** End of its log, saved or not. */
  readonly last: Position;
  /** Index up to which everything is committed. */
  readonly commit: number;
  /** Index up to which everything has been given out and advanced over. */
  readonly applied: number;
  /** The newest membership in its log, committed or not (thesis, 4.1). */
  readonly membership: Membership;
  /** The newest round of heartbeats, on a leader: each read begins a round or joins one. 0 elsewhere. */
  readonly round: number;
  /** The other members, on a leader; empty elsewhere. */
  readonly peers: readonly PeerStatus[];
}

/**
 * Size of an entry wherever bytes are limited: its data and 64 bytes for its part of a frame's header. So a
 * million tiny entries are not small.
 */
export function entryBytes(entry: Pick<Entry, "data">): number {
  return entry.data.length + 64;
}

/** The position before the first entry. */
export const NO_POSITION: Position = { term: 0, index: 0 };

/** Data of an empty entry. */
export const NO_BYTES: Bytes = new Uint8Array();

/** Whether `left` comes before `right`: by term, then by index. */
export function isBefore(left: Position, right: Position): boolean {
  return left.term < right.term || (left.term === right.term && left.index < right.index);
}
