import type { DatabaseSync, StatementSync } from "node:sqlite";
import {
  assert,
  type Bytes,
  decodeUtf8,
  encodeUtf8,
  type Id,
  type Json,
  requireFormat,
} from "../../../base/mod.ts";
import type { Entry, EntryKind, HardState, Membership, Position } from "../../../lib/raft/mod.ts";
import { openDatabase } from "../../../lib/sqlite/mod.ts";
import { DataLostError } from "../errors.ts";
import type { Sealer } from "./seal.ts";

/** Version of the database format. A database of a different version is not opened. */
const FORMAT_VERSION = 4;
/** Maximum size of a part of a snapshot. A larger row blocks the thread: one of 20 MiB does so for 110 ms. */
export const SNAPSHOT_PART_BYTES = 256 * 1024;
const KINDS: readonly EntryKind[] = ["data", "noop", "membership"];

/**
 * Needs no key, and makes no file.
 *
 * @throws {FormatError} when the file is a database of a newer format
 */
export function refuseNewerDatabase(path: string): void {
  let version: unknown;
  try {
    Deno.statSync(path);
    using database = openDatabase(path);
    database.exec("PRAGMA locking_mode = EXCLUSIVE");
    version = database.prepare("SELECT version FROM format").get()?.version;
  } catch {
    // The caller reports the damage.
  }
  if (Number(version) > FORMAT_VERSION) requireFormat(path, version, FORMAT_VERSION);
}

/** The hard state, with the ends of the log as of that save: they reveal missing rows. */
export interface SavedState extends HardState {
  /** Position right before the first entry. */
  readonly base: Position;
  /** Position of the last entry. */
  readonly last: Position;
  /** As `Storage.promised`. Absent: nothing. */
  readonly promised?: Position | undefined;
}

/** The current snapshot. */
export interface SavedSnapshot extends Position {
  /** Number of rows that hold its bytes. */
  readonly parts: number;
  /** The membership as of its position. */
  readonly membership: Membership;
}

/**
 * The rows, in SQLite. With the write-ahead log and `synchronous=FULL`, a committed transaction is on disk.
 * Every row is sealed for its place and its incarnation.
 */
export class LogDatabase {
  readonly database: DatabaseSync;
  readonly #path: string;
  readonly #sealer: Sealer;
  readonly #incarnation: Id;
  readonly #statements = new Map<string, StatementSync>();

  constructor(path: string, sealer: Sealer, incarnation: Id) {
    this.database = openDatabase(path);
    // SQLite gives the write-ahead log the same mode.
    Deno.chmodSync(path, 0o600);
    this.#path = path;
    this.#sealer = sealer;
    this.#incarnation = incarnation;
    this.database.exec(`
      PRAGMA locking_mode = EXCLUSIVE;
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = FULL;
    `);
  }

  /** Makes the tables of a new store. */
  createTables(): void {
    this.database.exec(`
      CREATE TABLE format (version INTEGER NOT NULL) STRICT;
      CREATE TABLE entry (
        position INTEGER PRIMARY KEY, term INTEGER NOT NULL, sealed BLOB NOT NULL,
        kind INTEGER NOT NULL) STRICT;
      CREATE TABLE snapshot (
        position INTEGER PRIMARY KEY, term INTEGER NOT NULL, parts INTEGER NOT NULL,
        membership BLOB NOT NULL) STRICT;
      CREATE TABLE snapshot_part (
        position INTEGER NOT NULL, part INTEGER NOT NULL, sealed BLOB NOT NULL,
        PRIMARY KEY (position, part)) STRICT;
      CREATE TABLE hard_state (id INTEGER PRIMARY KEY, sealed BLOB NOT NULL) STRICT;
    `);
    this.run("INSERT INTO format (version) VALUES (?)", FORMAT_VERSION);
  }

  /**
   * Refuses a database that this version of agent cannot read.
   *
   * @throws {DataLostError} when it has no tables
   * @throws {FormatError} when it is newer or older
   */
  requireFormat(): void {
    const sql = "SELECT count(*) AS count FROM sqlite_schema WHERE name = 'format'";
    if (this.#get(sql)?.count === 0) throw new DataLostError("log.db is missing or empty");
    const version = this.#get("SELECT version FROM format")?.version;
    requireFormat(this.#path, version, FORMAT_VERSION);
    if (version !== FORMAT_VERSION) throw new DataLostError("log.db has no format version");
  }

  /** Runs one transaction. It is durable when this returns; if this throws, it is rolled back. */
  transaction(body: () => void): void {
    this.run("BEGIN IMMEDIATE");
    try {
      body();
      this.run("COMMIT");
    } catch (error) {
      if (this.database.isTransaction) this.run("ROLLBACK");
      throw error;
    }
  }

  /** Like {@linkcode transaction}, but a crash may undo it until the next durable transaction. */
  transactionWithoutSync(body: () => void): void {
    this.database.exec("PRAGMA synchronous = NORMAL");
    try {
      this.transaction(body);
    } finally {
      this.database.exec("PRAGMA synchronous = FULL");
    }
  }

  /** Returns the number of rows that have changed. */
  run(sql: string, ...values: (number | Uint8Array)[]): number {
    return Number(this.#prepare(sql).run(...values).changes);
  }

  insertEntry(entry: Entry): void {
    const sealed = this.#sealer.seal(entry.data, this.#place(entry.kind, entry));
    this.run(
      "INSERT INTO entry (position, term, sealed, kind) VALUES (?, ?, ?, ?)",
      entry.index,
      entry.term,
      sealed,
      KINDS.indexOf(entry.kind),
    );
  }

  /**
   * Entries `from` … `to`, in order. `places` names the kinds that an older format has sealed under a different name.
   *
   * @throws {DataLostError} when one is missing or damaged
   */
  *entries(
    from: number,
    to: number,
    places: Partial<Record<EntryKind, string>> = {},
  ): Generator<Entry> {
    const rows = this.#prepare(
      "SELECT position, term, sealed, kind FROM entry " +
        "WHERE position BETWEEN ? AND ? ORDER BY position",
    ).iterate(from, to);
    let expected = from;
    for (const row of rows) {
      const place = { index: Number(row.position), term: Number(row.term) };
      if (place.index !== expected) {
        throw new DataLostError(`The log jumps from entry ${expected - 1} to ${place.index}`);
      }
      expected++;
      const kind = KINDS[Number(row.kind)] ?? "data";
      yield {
        ...place,
        kind,
        data: this.#open(row.sealed, this.#place(places[kind] ?? kind, place)),
      };
    }
  }

  writeHardState(state: SavedState): void {
    const { term, vote, commit, serial, base, last, promised } = state;
    const ends = { base: [base.term, base.index], last: [last.term, last.index] };
    const sealed = this.#sealJson(
      { term, vote, commit, serial, ...ends, ...(promised && { promised: { ...promised } }) },
      this.#place("hard-state"),
    );
    this.run("INSERT OR REPLACE INTO hard_state (id, sealed) VALUES (1, ?)", sealed);
  }

  /** @throws {DataLostError} when it is missing or damaged */
  readHardState(): SavedState {
    const sealed = this.#get("SELECT sealed FROM hard_state")?.sealed;
    if (sealed === undefined) throw new DataLostError("Term and vote are missing");
    const { base, last, ...state } = this.#openJson(sealed, this.#place("hard-state")) as
      & HardState
      & { readonly base: [number, number]; readonly last: [number, number] };
    return {
      ...state,
      base: { term: base[0], index: base[1] },
      last: { term: last[0], index: last[1] },
    };
  }

  /** Makes a snapshot the current one. All its parts must be written. */
  writeSnapshot(snapshot: SavedSnapshot): void {
    const { index, term, parts, membership: { voters, learners } } = snapshot;
    this.run("DELETE FROM snapshot");
    this.run(
      "INSERT INTO snapshot (position, term, parts, membership) VALUES (?, ?, ?, ?)",
      index,
      term,
      parts,
      this.#sealJson({ voters, learners }, this.#place(`membership/${parts}`, snapshot)),
    );
  }

  /** Writes a whole snapshot, and makes it the current one. */
  insertSnapshot(meta: Omit<SavedSnapshot, "parts">, bytes: Uint8Array): void {
    let parts = 0;
    for (let offset = 0; offset < bytes.length; offset += SNAPSHOT_PART_BYTES) {
      this.insertPart(meta, parts++, bytes.subarray(offset, offset + SNAPSHOT_PART_BYTES));
    }
    this.writeSnapshot({ ...meta, parts });
  }

  /** The current snapshot; null when it is missing. */
  readSnapshot(): SavedSnapshot | null {
    const row = this.#get("SELECT * FROM snapshot");
    if (row === undefined) return null;
    const { position, term, parts, membership } = row;
    const place = { index: Number(position), term: Number(term) };
    return {
      ...place,
      parts: Number(parts),
      membership: this.#openJson(
        membership,
        this.#place(`membership/${parts}`, place),
      ) as Membership,
    };
  }

  insertPart(snapshot: Position, part: number, data: Uint8Array): void {
    this.run(
      "INSERT OR REPLACE INTO snapshot_part (position, part, sealed) VALUES (?, ?, ?)",
      snapshot.index,
      part,
      this.#sealer.seal(data, this.#place(`snapshot/${part}`, snapshot)),
    );
  }

  /** @throws {DataLostError} when it is missing or damaged */
  readPart(snapshot: Position, part: number): Bytes {
    const sealed = this.#get(
      "SELECT sealed FROM snapshot_part WHERE position = ? AND part = ?",
      snapshot.index,
      part,
    )?.sealed;
    if (sealed === undefined) {
      throw new DataLostError(`Part ${part} of the snapshot at entry ${snapshot.index} is missing`);
    }
    return this.#open(sealed, this.#place(`snapshot/${part}`, snapshot));
  }

  close(): void {
    this.database.close();
  }

  #get(sql: string, ...values: number[]) {
    return this.#prepare(sql).get(...values);
  }

  /** Caches statements: to prepare one takes as long as to run a small one. */
  #prepare(sql: string): StatementSync {
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      statement = this.database.prepare(sql);
      this.#statements.set(sql, statement);
    }
    return statement;
  }

  #sealJson(value: Json, place: Uint8Array): Bytes {
    return this.#sealer.seal(encodeUtf8(JSON.stringify(value)), place);
  }

  /** Only this manager can have sealed the bytes, so their shape is known. */
  #openJson(sealed: unknown, place: Uint8Array): unknown {
    return JSON.parse(decodeUtf8(this.#open(sealed, place)));
  }

  #open(sealed: unknown, place: Uint8Array): Bytes {
    assert(sealed instanceof Uint8Array, "the column is a BLOB");
    try {
      return this.#sealer.open(sealed, place);
    } catch (cause) {
      throw new DataLostError("The log contains data that this manager did not write", {
        cause,
      });
    }
  }

  #place(what: string, position?: Position): Uint8Array {
    const at = position === undefined ? "" : `/${position.term}/${position.index}`;
    return encodeUtf8(`${this.#incarnation}/${what}${at}`);
  }
}
