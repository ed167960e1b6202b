import { assert, type Id, present } from "../../../base/mod.ts";
import {
  type Entry,
  entryBytes,
  type HardState,
  NO_POSITION,
  type Position,
  type Ready,
  requireMembershipFormat,
  type SnapshotChunk,
  type SnapshotMeta,
  type Storage,
} from "../../../lib/raft/mod.ts";
import { DataLostError } from "../errors.ts";
import type { StateMachine } from "../port.ts";
import type { LogDatabase } from "./database.ts";
import type { Floor } from "./floor.ts";
import { LogTail } from "./tail.ts";

/** Maximum number of entries that one turn deletes. */
const SWEPT_ENTRIES = 128;

/** A snapshot whose parts are being written. */
interface Unfinished {
  readonly place: Position;
  /** Where each part begins. */
  readonly starts: number[];
  lengthBytes: number;
}

/**
 * A member's data on disk: a database for everything, and the floor. It writes as `raft/mod.ts` says. When a
 * method throws, the disk has refused a write, and the data in memory may be ahead of it. Then only
 * {@linkcode RaftDisk.release} may be called.
 */
export class RaftDisk implements Storage {
  readonly #database: LogDatabase;
  readonly #floor: Floor;
  readonly #tail: LogTail;
  #snapshot: SnapshotMeta;
  /** Where each part of the snapshot begins, in bytes. */
  #starts: readonly number[];
  #snapshotBytes: number;
  #hardState: HardState;
  #promised: Position | undefined;
  /** Unfinished snapshots: this member's own and a leader's. The leader's always has the later position. */
  #own: Unfinished | null = null;
  #received: Unfinished | null = null;
  #bytesSinceSnapshot = 0;

  /**
   * Reads and checks everything once.
   *
   * @throws {DataLostError} when anything is missing or damaged
   */
  constructor(database: LogDatabase, floor: Floor) {
    this.#database = database;
    this.#floor = floor;
    const { base, last, promised, ...hardState } = database.readHardState();
    this.#promised = promised;
    this.#hardState = hardState;
    const saved = database.readSnapshot();
    if (saved === null) throw new DataLostError("The snapshot is missing");
    this.#snapshot = { term: saved.term, index: saved.index, membership: saved.membership };
    const starts = [];
    this.#snapshotBytes = 0;
    for (let part = 0; part < saved.parts; part++) {
      starts.push(this.#snapshotBytes);
      this.#snapshotBytes += database.readPart(saved, part).length;
    }
    this.#starts = starts;
    this.#tail = new LogTail(base);
    for (const entry of database.entries(base.index + 1, Number.MAX_SAFE_INTEGER)) {
      if (entry.kind === "membership") requireMembershipFormat(entry.data);
      this.#tail.push(entry);
      if (entry.index > saved.index) this.#bytesSinceSnapshot += entryBytes(entry);
    }
    const found = this.#tail.last;
    if (found.index !== last.index || found.term !== last.term) {
      throw new DataLostError(`The log ends at entry ${found.index} and not at ${last.index}`);
    }
  }

  get incarnation(): Id {
    return this.#floor.incarnation;
  }

  /** For `RaftOptions.floor`. */
  get floor(): number {
    return this.#floor.serial;
  }

  /** Size of the entries since the snapshot, by `entryBytes`. */
  get bytesSinceSnapshot(): number {
    return this.#bytesSinceSnapshot;
  }

  /** Size of the snapshot. */
  get snapshotSizeBytes(): number {
    return this.#snapshotBytes;
  }

  hardState(): HardState {
    return this.#hardState;
  }

  promised(): Position {
    return this.#promised ?? NO_POSITION;
  }

  /** Durable when it returns. */
  savePromised(promised: Position): void {
    this.#promised = promised;
    this.#database.transaction(() => this.#writeHardState(this.#hardState));
  }

  snapshot(): SnapshotMeta {
    return this.#snapshot;
  }

  base(): Position {
    return this.#tail.base;
  }

  lastIndex(): number {
    return this.#tail.last.index;
  }

  term(index: number): number {
    return this.#tail.term(index);
  }

  entries(from: number, to: number, maxBytes: number): readonly Entry[] {
    const { cachedFrom } = this.#tail;
    if (from >= cachedFrom) return this.#tail.cached(from, to, maxBytes);
    const taken: Entry[] = [];
    let bytes = 0;
    for (const entry of this.#database.entries(from, Math.min(to, cachedFrom - 1))) {
      bytes += entryBytes(entry);
      if (taken.length > 0 && bytes > maxBytes) break;
      taken.push(entry);
    }
    if (taken.length === 0) throw new DataLostError(`Entry ${from} is missing`);
    return taken;
  }

  snapshotPart(
    place: Position,
    offset: number,
    maxBytes: number,
  ): { readonly data: Uint8Array; readonly done: boolean } | null {
    const { index, term } = this.#snapshot;
    if (place.index !== index || place.term !== term) return null;
    const part = this.#starts.findLastIndex((start) => start <= offset);
    const start = this.#starts[part];
    if (start === undefined || offset >= this.#snapshotBytes) {
      return { data: new Uint8Array(), done: true };
    }
    const data = this.#database.readPart(place, part)
      .subarray(offset - start, offset - start + maxBytes);
    return { data, done: offset + data.length === this.#snapshotBytes };
  }

  /** Gives the snapshot to the state machine, if there is one yet. */
  restore(machine: Pick<StateMachine<unknown>, "beginRestore">): void {
    if (this.#snapshot.index === 0) return;
    const restore = machine.beginRestore();
    for (const part of this.#starts.keys()) {
      restore.push(this.#database.readPart(this.#snapshot, part));
    }
    restore.finish();
  }

  /**
   * Steps 2 and 3 of the contract in `raft/mod.ts`. Durable when it returns, if the {@linkcode Ready} asks
   * for that.
   */
  save(ready: Ready): void {
    const { chunks, snapshot, entries, hardState, mustSync } = ready;
    // At most the commit index has changed: the next durable save includes it.
    if (!mustSync) {
      if (hardState !== null) this.#hardState = hardState;
      if (chunks.length > 0) {
        this.#database.transactionWithoutSync(() => this.#writeChunks(chunks));
      }
      return;
    }
    assert(hardState !== null, "what must be on disk has a serial");
    this.#database.transaction(() => {
      this.#writeChunks(chunks);
      if (snapshot !== null) this.#installReceived(snapshot);
      this.#writeEntries(entries);
      this.#writeHardState(hardState);
    });
    this.#hardState = hardState;
    this.#floor.raise(hardState.serial);
  }

  /**
   * Writes a part of this member's own snapshot, of at most `SNAPSHOT_PART_BYTES`. The snapshot
   * counts only after {@linkcode finishSnapshot}. Returns false when a leader's snapshot was installed in
   * between: then discard this one.
   */
  writePart(place: Position, offset: number, data: Uint8Array): boolean {
    if (place.index < this.#snapshot.index) return false;
    if (offset === 0) this.#own = unfinishedAt(place);
    const own = this.#own;
    if (own === null) return false;
    this.#database.transactionWithoutSync(() => this.#writePart(own, place, offset, data));
    return true;
  }

  /**
   * Makes the snapshot the current one, and drops the entries in it except for the last `keepEntries`.
   * Their rows stay until {@linkcode sweep}. Returns false in the same case as {@linkcode writePart}.
   */
  finishSnapshot(meta: SnapshotMeta, keepEntries: number): boolean {
    const own = this.#own;
    if (own === null) return false;
    assert(own.place.index === meta.index, "the parts are of this snapshot");
    const baseIndex = Math.max(this.#tail.base.index, meta.index - keepEntries);
    const base = { term: this.#tail.term(baseIndex), index: baseIndex };
    this.#database.transaction(() => {
      this.#database.writeSnapshot({ ...meta, parts: own.starts.length });
      this.#writeHardState(this.#hardState, base);
    });
    this.#tail.compactTo(baseIndex);
    this.#adopt(meta, own);
    return true;
  }

  /** Moves the parts that were written from SQLite's own log into the database, before megabytes gather there. */
  checkpoint(): void {
    this.#database.database.exec("PRAGMA wal_checkpoint(PASSIVE)");
  }

  /** Deletes a few of the rows that the snapshot has replaced. Returns false when there was none. */
  sweep(): boolean {
    const database = this.#database;
    let deleted = 0;
    database.transactionWithoutSync(() => {
      deleted = database.run(
        "DELETE FROM entry WHERE position IN (SELECT position FROM entry WHERE position <= ? LIMIT ?)",
        this.#tail.base.index,
        SWEPT_ENTRIES,
      ) + database.run(
        "DELETE FROM snapshot_part WHERE rowid IN (SELECT rowid FROM snapshot_part WHERE position < ? LIMIT 1)",
        this.#snapshot.index,
      );
    });
    return deleted > 0;
  }

  /** Saves the commit index for the next start, and closes the files. */
  close(): void {
    try {
      this.#database.transaction(() => this.#writeHardState(this.#hardState));
    } finally {
      this.release();
    }
  }

  /** Closes the files without writing: for use after the disk has refused a write. */
  release(): void {
    this.#database.close();
    this.#floor.close();
  }

  #writeChunks(chunks: readonly SnapshotChunk[]): void {
    for (const { meta, offset, data } of chunks) {
      if (offset === 0) this.#received = unfinishedAt(meta);
      this.#writePart(present(this.#received, "the first chunk"), meta, offset, data);
    }
  }

  #writePart(to: Unfinished, place: Position, offset: number, data: Uint8Array): void {
    const { term, index } = to.place;
    assert(
      place.term === term && place.index === index && to.lengthBytes === offset,
      "the parts of a snapshot leave no gap",
    );
    if (offset === 0) {
      const other = to === this.#own ? this.#received : this.#own;
      this.#database.run(
        "DELETE FROM snapshot_part WHERE position NOT IN (?, ?)",
        this.#snapshot.index,
        other?.place.index ?? this.#snapshot.index,
      );
    }
    // The last chunk may be empty: it needs no row.
    if (data.length === 0) return;
    this.#database.insertPart(to.place, to.starts.length, data);
    to.starts.push(offset);
    to.lengthBytes += data.length;
  }

  #installReceived(meta: SnapshotMeta): void {
    const received = present(this.#received, "the chunks of the snapshot");
    assert(received.place.index === meta.index, "the chunks are of this snapshot");
    this.#database.writeSnapshot({ ...meta, parts: received.starts.length });
    this.#database.run("DELETE FROM entry");
    this.#database.run("DELETE FROM snapshot_part WHERE position < ?", meta.index);
    this.#tail.restart(meta);
    this.#received = null;
    this.#adopt(meta, received);
  }

  #adopt(meta: SnapshotMeta, unfinished: Unfinished): void {
    this.#snapshot = meta;
    this.#starts = unfinished.starts;
    this.#snapshotBytes = unfinished.lengthBytes;
    this.#own = null;
    this.#bytesSinceSnapshot = 0;
  }

  #writeEntries(entries: readonly Entry[]): void {
    const [first] = entries;
    if (first === undefined) return;
    if (first.index <= this.#tail.last.index) {
      this.#database.run("DELETE FROM entry WHERE position >= ?", first.index);
      this.#tail.truncateFrom(first.index);
    }
    for (const entry of entries) {
      this.#database.insertEntry(entry);
      this.#tail.push(entry);
      this.#bytesSinceSnapshot += entryBytes(entry);
    }
  }

  #writeHardState(hardState: HardState, base: Position = this.#tail.base): void {
    const { last } = this.#tail;
    this.#database.writeHardState({ ...hardState, base, last, promised: this.#promised });
  }
}

function unfinishedAt({ term, index }: Position): Unfinished {
  return { place: { term, index }, starts: [], lengthBytes: 0 };
}
