import type { Id, Random } from "../../../base/mod.ts";
import type { Position } from "../../../lib/raft/mod.ts";
import { DataLostError } from "../errors.ts";
import { type DataKeySource, openDisk } from "../open.ts";
import type { StateMachine } from "../port.ts";

/** Options of {@linkcode salvageStore}. */
export interface SalvageOptions<Result> extends DataKeySource {
  /** Directory of a store that no process has open. */
  readonly directory: string;
  /** Receives all entries; it must be empty. */
  readonly machine: StateMachine<Result>;
  /** For the salt of sealed data, as in every open store. Nothing is written. */
  readonly random: Random;
}

/** Facts about a salvaged store. */
export interface Salvaged {
  /** The cluster's incarnation when the store was written. */
  readonly incarnation: Id;
  /** Position of the last entry. Of several disks, the one with the latest position knows most. */
  readonly last: Position;
  /** Number of entries at the end that this member does not know to be committed. */
  readonly uncommitted: number;
}

/**
 * Reads everything on one member's disk, committed or not, without the other members. Use it when they are
 * lost. An acknowledged entry may be on this disk although its member never learned that it was committed.
 * Entries that were never acknowledged are kept too: their clients had to expect either outcome.
 *
 * @throws {DataLostError} when the disk has lost promised data, or is damaged
 */
export function salvageStore<Result>(options: SalvageOptions<Result>): Salvaged {
  const { directory, machine } = options;
  const disk = openDisk(options);
  try {
    const { commit, serial } = disk.hardState();
    if (serial < disk.floor) {
      throw new DataLostError(
        `The store in ${directory} has lost acknowledged writes, so it cannot be used for ` +
          "recovery. Nothing was changed. Use a different manager's disk, or a backup",
      );
    }
    const snapshot = disk.snapshot();
    disk.restore(machine);
    const last = { term: disk.term(disk.lastIndex()), index: disk.lastIndex() };
    let next = snapshot.index + 1;
    while (next <= last.index) {
      const entries = disk.entries(next, last.index, Number.MAX_SAFE_INTEGER);
      for (const { kind, data } of entries) if (kind === "data") machine.apply(data);
      next += entries.length;
    }
    const known = Math.max(commit, snapshot.index);
    return { incarnation: disk.incarnation, last, uncommitted: Math.max(0, last.index - known) };
  } finally {
    disk.release();
  }
}
