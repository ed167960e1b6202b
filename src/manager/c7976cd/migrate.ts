import { type Bytes, concatBytes, decodeUtf8, present, type Random } from "../../base/mod.ts";
import { decodeMembership, type Entry, type Position } from "../../lib/raft/mod.ts";
import { encodeContents, encodePatch, isSnapshotInLines } from "../state/mod.ts";
import { DataLostError, type LogDatabase, withDatabase } from "../store/mod.ts";
import { convertState } from "./convert.ts";
import { decodeEnvelope, EMPTY, OldMachine } from "./replay.ts";
import type { OldSnapshot } from "./types.ts";

/** What a manager has: a state as of a position, and the entries after it. */
export interface OldLog {
  /** Empty before the first entry. */
  readonly snapshot: Bytes;
  readonly position: Position;
  readonly entries: readonly Entry[];
}

/** Converts a snapshot of c7976cd, as its backups have it. */
export function migrateSnapshot(bytes: Uint8Array): Bytes {
  return encodeContents(convertState(parseSnapshot(bytes)));
}

/**
 * Converts a log. The entries up to `commit` go into the snapshot. Each later command becomes a patch with its effect.
 *
 * A manager that still ran c7976cd may have been sent entries or a snapshot by an upgraded leader. They stay as they are.
 */
export function migrateLog(log: OldLog, commit: number): OldLog {
  if (isSnapshotInLines(log.snapshot)) return log;
  const commands = log.entries.map(({ kind, data }) =>
    kind === "data" ? decodeEnvelope(data) : undefined
  );
  const oldCount = commands.includes(null) ? commands.indexOf(null) : commands.length;
  const foldedCount = Math.max(0, Math.min(commit - log.position.index, oldCount));
  const replay = new OldMachine(log.snapshot.length === 0 ? EMPTY : parseSnapshot(log.snapshot));
  for (const command of commands.slice(0, foldedCount)) if (command) replay.apply(command);
  const { term, index } = log.entries[foldedCount - 1] ?? log.position;
  let state = convertState(replay.save());
  const snapshot = index === 0 ? new Uint8Array() : encodeContents(state);
  const entries = log.entries.slice(foldedCount).map((entry, place) => {
    const command = commands[foldedCount + place];
    if (!command) return entry;
    replay.apply(command);
    const before = state;
    state = convertState(replay.save());
    return { ...entry, data: encodePatch(before, state) };
  });
  return { snapshot, position: { term, index }, entries };
}

/**
 * Converts the store in this directory, in one transaction of SQLite. Term, vote and serial stay, so the floor does too.
 *
 * @throws {DataLostError} when the store is damaged; then nothing has changed
 */
export function migrateStore(directory: string, random: Random): void {
  withDatabase({ directory, random }, (database) => {
    const { base: _, ...hardState } = database.readHardState();
    const saved = database.readSnapshot();
    if (saved === null) throw new DataLostError("The snapshot is missing");
    const parts = Array.from({ length: saved.parts }, (_, part) => database.readPart(saved, part));
    const entries = readEntries(database, saved, hardState.last);
    const { snapshot, position, entries: tail } = migrateLog(
      { snapshot: concatBytes(...parts), position: saved, entries },
      hardState.commit,
    );
    const change = entries
      .findLast(({ kind, index }) => kind === "membership" && index <= position.index);
    const membership = change === undefined
      ? saved.membership
      : present(decodeMembership(change.data), "a membership");
    database.transaction(() => {
      for (const table of ["format", "entry", "snapshot", "snapshot_part", "hard_state"]) {
        database.run(`DROP TABLE ${table}`);
      }
      database.createTables();
      database.insertSnapshot({ ...position, membership }, snapshot);
      for (const entry of tail) database.insertEntry(entry);
      database.writeHardState({ ...hardState, base: position });
    });
  });
}

/** Format 2 sealed commands for the place `entry`. */
function readEntries(database: LogDatabase, after: Position, last: Position): Entry[] {
  const entries = [
    ...database.entries(after.index + 1, Number.MAX_SAFE_INTEGER, { data: "entry" }),
  ];
  const { term, index } = entries.at(-1) ?? after;
  if (term === last.term && index === last.index) return entries;
  throw new DataLostError(`The log ends at entry ${index} and not at ${last.index}`);
}

/** The bytes were sealed by c7976cd, so their shape is known. */
function parseSnapshot(bytes: Uint8Array): OldSnapshot {
  return JSON.parse(decodeUtf8(bytes)) as OldSnapshot;
}
