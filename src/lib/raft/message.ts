import type { Entry, MemberId, Membership, Position, SnapshotMeta } from "./types.ts";

/** Fields of every message. */
export interface Envelope {
  /** The sender: proved by the connection, never by the message. */
  readonly from: MemberId;
  /** The receiver. */
  readonly to: MemberId;
  /**
   * The sender's term. In a `pre-vote`, and in a reply that grants it, the term that the candidate asks
   * about.
   */
  readonly term: number;
}

/**
 * Asks whether the receiver would vote for the sender in this term. It changes nothing there (thesis, 9.6).
 */
export interface PreVote extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "pre-vote";
  /** End of the candidate's log. */
  readonly last: Position;
}

/** Answer to a {@linkcode PreVote}. */
export interface PreVoteReply extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "pre-vote-reply";
  /** Whether the sender would vote for the candidate. */
  readonly granted: boolean;
}

/** RequestVote (paper, figure 2). */
export interface Vote extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "vote";
  /** End of the candidate's log. */
  readonly last: Position;
  /** Whether the leader itself has asked for this election. If so, members that hear the leader may vote. */
  readonly transfer: boolean;
}

/** Answer to a {@linkcode Vote}. */
export interface VoteReply extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "vote-reply";
  /** Whether the sender votes for the candidate. */
  readonly granted: boolean;
}

/** AppendEntries, with entries or only with a newer commit index. */
export interface Append extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "append";
  /** The position right before the entries. */
  readonly prev: Position;
  /** Contiguous; may be empty. */
  readonly entries: readonly Entry[];
  /** The leader's commit index. */
  readonly commit: number;
}

/** The log matches the leader's up to `match`, and all of that is on disk. */
export interface AppendAccepted extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "append-accepted";
  /** Highest index that is known to agree. */
  readonly match: number;
}

/** The log has no entry at `prev`, or a different one. */
export interface AppendRejected extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "append-rejected";
  /** Index of the `prev` that did not match: tells a late answer from a fresh one. */
  readonly rejected: number;
  /**
   * The last entry that may agree: of all entries up to `prev`, the last one with a term not above that of
   * `prev`. So one round trip skips a whole term (paper, end of 5.3).
   */
  readonly hint: Position;
}

/** Says that the sender leads. Sent to all members at regular intervals, and at once when a read waits. */
export interface Heartbeat extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "heartbeat";
  /** The leader's commit index, but at most `match`. */
  readonly commit: number;
  /**
   * Last index that the receiver has acknowledged in this term. A receiver without that entry has lost data.
   */
  readonly match: number;
  /** Number of the round of heartbeats. Reads wait until a majority has answered a round (thesis, 6.4). */
  readonly round: number;
}

/** Answer to a {@linkcode Heartbeat}. */
export interface HeartbeatReply extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "heartbeat-reply";
  /** As in the heartbeat. */
  readonly round: number;
}

/** One piece of InstallSnapshot (paper, figure 13). The next piece follows when this one is acknowledged. */
export interface SnapshotPart extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "snapshot-part";
  /** The snapshot that it is a piece of. */
  readonly meta: SnapshotMeta;
  /** Where this piece begins, in bytes. */
  readonly offset: number;
  /** The piece. */
  readonly data: Uint8Array;
  /** Whether this is the last piece. */
  readonly done: boolean;
}

/** How much of a snapshot has arrived. The last piece is answered by {@linkcode AppendAccepted}. */
export interface SnapshotProgress extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "snapshot-progress";
  /** Position of the snapshot. */
  readonly snapshot: Position;
  /** Where the next piece has to begin, in bytes. */
  readonly offset: number;
}

/** The leader hands over: the receiver starts an election now (thesis, 3.10). */
export interface TimeoutNow extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "timeout-now";
}

/** Asks who the members are. It changes nothing at the receiver, whatever its term. */
export interface RollCallRequest extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "roll-call";
}

/** Answer to a {@linkcode RollCallRequest}. */
export interface RollCallReply extends Envelope {
  /** Discriminates {@linkcode Message}. */
  readonly kind: "roll-call-reply";
  /** The sender's commit index. */
  readonly commit: number;
  /** The membership as of that index. */
  readonly membership: Membership;
}

/**
 * Messages between members. They may be lost, doubled, delayed and reordered. Those of kind `snapshot-part`
 * are large and may use a separate connection.
 */
export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendAccepted
  | AppendRejected
  | Heartbeat
  | HeartbeatReply
  | SnapshotPart
  | SnapshotProgress
  | TimeoutNow
  | RollCallRequest
  | RollCallReply;
