import type { Entry, HardState, Position, SnapshotMeta } from "./types.ts";

/**
 * The part of the disk that the core reads. The caller writes it, as each {@linkcode Ready} says. The calls
 * are synchronous, so keep the end of the log in memory.
 */
export interface Storage {
  /** As last saved. */
  hardState(): HardState;
  /**
   * How far this member may have acknowledged entries that this disk never had, or no longer has. The caller writes it when
   * it empties a member's disk, and when {@linkcode Raft.promised} has grown. Otherwise it is `NO_POSITION`.
   */
  promised(): Position;
  /** The newest complete snapshot. A new cluster has one at index 0, with the first membership. */
  snapshot(): SnapshotMeta;
  /**
   * The position right before the first entry that is kept; not above the snapshot's. If some entries from
   * before the snapshot are kept, a slightly slow follower does not need the whole snapshot.
   */
  base(): Position;
  /** Index of the last entry. If none follows the snapshot, the snapshot's index. */
  lastIndex(): number;
  /** Term of the entry at `index`, which is in `base().index` … `lastIndex()`. */
  term(index: number): number;
  /**
   * Entries from `from` to at most `to`: as many as fit in `maxBytes` by {@linkcode entryBytes}, but at least
   * one. Both are within `base().index + 1` … `lastIndex()`.
   */
  entries(from: number, to: number, maxBytes: number): readonly Entry[];
  /**
   * A piece of the snapshot at `place`, at most `maxBytes` long. It has at least one byte unless it is the
   * last piece. Null when that snapshot has been replaced. For an `offset` beyond the end: an empty last
   * piece.
   */
  snapshotPart(
    place: Position,
    offset: number,
    maxBytes: number,
  ): { readonly data: Uint8Array; readonly done: boolean } | null;
}
