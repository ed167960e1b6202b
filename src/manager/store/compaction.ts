import { setTimeout } from "node:timers/promises";
import { inParts } from "../../base/mod.ts";
import type { SnapshotMeta } from "../../lib/raft/mod.ts";
import { SNAPSHOT_PART_BYTES } from "./disk/database.ts";
import type { RaftDisk } from "./disk/disk.ts";

const DEFAULT_SNAPSHOT_EVERY = 10_000;
const DEFAULT_KEEP_ENTRIES = 1_000;
/** Maximum size of the entries since a snapshot before the next one is due, however few they are. */
const SNAPSHOT_EVERY_BYTES = 16 * 1024 * 1024;
/** Maximum length of the log while a follower receives a snapshot, as a multiple of the usual length. */
const PATIENCE = 8;

/** When snapshots are made. */
export interface CompactionOptions {
  readonly snapshotEvery?: number;
  readonly keepEntries?: number;
}

/** The part of the store that {@linkcode Compaction} uses. */
export interface Compacted {
  readonly disk: RaftDisk;
  /** Index up to which the state machine has applied the log. */
  appliedIndex(): number;
  /** Position and bytes of the current state; `null` when no snapshot can be made now. */
  capture(): { readonly meta: SnapshotMeta; readonly slices: Iterable<Uint8Array> } | null;
  /** Called when the disk has refused a write. */
  fail(cause: unknown): void;
}

/**
 * Keeps the log from growing for ever. The state is captured in one turn of the event loop. Encoding,
 * sealing, writing and deleting take many turns, so that heartbeats pass in between.
 */
export class Compaction {
  readonly #store: Compacted;
  readonly #snapshotEvery: number;
  readonly #keepEntries: number;
  #writing: Promise<void> | null = null;
  #stopped = false;

  constructor(store: Compacted, options: CompactionOptions) {
    this.#store = store;
    this.#snapshotEvery = options.snapshotEvery ?? DEFAULT_SNAPSHOT_EVERY;
    this.#keepEntries = options.keepEntries ?? DEFAULT_KEEP_ENTRIES;
  }

  /**
   * Begins a snapshot if one is due. While a follower receives the current snapshot (`sending`), a new one
   * waits longer, because the follower would have to begin again.
   */
  consider({ sending }: { readonly sending: boolean }): void {
    if (this.#writing !== null || this.#stopped) return;
    const { disk } = this.#store;
    const entries = this.#store.appliedIndex() - disk.snapshot().index;
    // Do not write a large state again for a few entries.
    const everyBytes = Math.max(SNAPSHOT_EVERY_BYTES, disk.snapshotSizeBytes);
    const patience = sending ? PATIENCE : 1;
    const isDue = entries >= this.#snapshotEvery * patience ||
      disk.bytesSinceSnapshot >= everyBytes * patience;
    if (entries < 1 || !isDue) return;
    this.#writing = this.#write().finally(() => this.#writing = null);
  }

  /** Stops at the next part. An unfinished snapshot does not count. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#writing;
  }

  async #write(): Promise<void> {
    const { disk, capture, fail } = this.#store;
    try {
      const snapshot = capture();
      if (snapshot === null) return;
      const { meta, slices } = snapshot;
      let offset = 0;
      for await (const part of inParts(slices, { partBytes: SNAPSHOT_PART_BYTES, pause })) {
        if (this.#stopped || !disk.writePart(meta, offset, part)) return;
        offset += part.length;
        if (part.length < SNAPSHOT_PART_BYTES) break;
        // Frees it now. It has grown old while it was filled, so it would cause a full garbage collection.
        part.buffer.transfer(0);
        await pause();
        if (!this.#stopped) disk.checkpoint();
      }
      disk.finishSnapshot(meta, this.#keepEntries);
      do await pause(); while (!this.#stopped && disk.sweep());
    } catch (cause) {
      fail(cause);
    }
  }
}

/** `setImmediate` would be quicker, but it keeps sockets waiting: see `systemClock`. */
function pause(): Promise<void> {
  return setTimeout(0);
}
