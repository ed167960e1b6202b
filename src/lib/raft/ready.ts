import type { Message } from "./message.ts";
import type { ConfirmedRead, Entry, HardState, SnapshotChunk, SnapshotMeta } from "./types.ts";

/** Work for the caller, in the order of the fields; then call {@linkcode Raft.advance}. */
export interface Ready {
  /**
   * A leader's messages that may be sent before anything is saved. They promise nothing about this member's
   * disk, so the other members' disks work at the same time as its own (thesis, 10.2.1).
   */
  readonly early: readonly Message[];
  /** Pieces of a snapshot to write to disk. They count only once `snapshot` is set. */
  readonly chunks: readonly SnapshotChunk[];
  /**
   * Set when the chunks so far are a whole snapshot. It replaces the old snapshot and every entry on disk, in
   * the same transaction as the next two fields.
   */
  readonly snapshot: SnapshotMeta | null;
  /** Entries to save. They replace all entries on disk from the first one's index on. */
  readonly entries: readonly Entry[];
  /** Hard state to save; null when it has not changed. */
  readonly hardState: HardState | null;
  /**
   * Whether all of the above must be on disk, fsync included, before `messages` go out. If false, at most the
   * commit index has changed: it may be saved later, or never.
   */
  readonly mustSync: boolean;
  /** Messages to send in any order, but only after all of the above is saved. */
  readonly messages: readonly Message[];
  /** Entries to apply in this order. If there is a `snapshot`, restore it first. */
  readonly committed: readonly Entry[];
  /** Reads that may be served as soon as their index is applied. */
  readonly reads: readonly ConfirmedRead[];
  /** Reads that this member cannot confirm, because it no longer leads. The client asks the new leader. */
  readonly lostReads: readonly number[];
}
