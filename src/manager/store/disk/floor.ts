import {
  concatBytes,
  decodeBase32,
  encodeBase32,
  equalBytes,
  type Id,
  requireFormat,
  sha256,
} from "../../../base/mod.ts";
import { DataLostError } from "../errors.ts";

const VERSION = 2n;
const RECORD_BYTES = 64;
/** Distance between the slots. Each is in its own sector, so a torn write spoils at most one of them. */
const SLOT_STRIDE_BYTES = 4096;

/**
 * The serial of the last save on which this member has made a promise (`raft/mod.ts`). It is in a small file
 * beside the database, fsynced before the promise is made.
 *
 * Why a second file: SQLite repairs a damaged write-ahead log by leaving out its tail, without an error. One
 * flipped byte there left a database with 51 of 200 acknowledged rows, and the integrity check answered `ok`.
 * A database with an older save than this floor has lost data.
 *
 * Two slots are written in turn, so that one is always whole. A record has 64 bytes, big endian:
 *
 * | offset | size | field |
 * |---|---|---|
 * | 0 | 8 | sequence: the higher one is newer |
 * | 8 | 16 | incarnation |
 * | 24 | 8 | serial |
 * | 32 | 8 | zero |
 * | 40 | 8 | version, 2 |
 * | 48 | 16 | first half of SHA-256 over the 48 bytes before |
 */
export class Floor {
  readonly incarnation: Id;
  readonly #file: Deno.FsFile;
  #sequence: bigint;
  #serial: number;

  private constructor(file: Deno.FsFile, record: FloorRecord) {
    this.#file = file;
    this.#sequence = record.sequence;
    this.#serial = record.serial;
    this.incarnation = record.incarnation;
  }

  /** Creates the file. @throws when it exists already, or the disk refuses */
  static create(path: string, incarnation: Id): Floor {
    const file = Deno.openSync(path, { createNew: true, read: true, write: true, mode: 0o600 });
    const floor = new Floor(file, { sequence: 0n, incarnation, serial: 0 });
    floor.raise(0);
    return floor;
  }

  /** @throws {DataLostError} when neither slot is whole */
  static open(path: string): Floor {
    const file = Deno.openSync(path, { read: true, write: true });
    try {
      const records = [0, 1].map((slot) => readSlot(file, path, slot)).filter((record) =>
        record !== null
      );
      records.sort((left, right) => (left.sequence < right.sequence ? 1 : -1));
      const [newest] = records;
      if (newest === undefined) {
        throw new DataLostError(
          `${path} is damaged, so the last acknowledged log position is unknown`,
        );
      }
      return new Floor(file, newest);
    } catch (error) {
      file.close();
      throw error;
    }
  }

  /** The last recorded serial. */
  get serial(): number {
    return this.#serial;
  }

  /** Records a serial, durably when it returns. @throws when the disk refuses: then acknowledge nothing */
  raise(serial: number): void {
    this.#sequence += 1n;
    this.#serial = serial;
    const record = encodeRecord(this.#sequence, this.incarnation, serial);
    const slot = Number(this.#sequence % 2n);
    this.#file.seekSync(slot * SLOT_STRIDE_BYTES, Deno.SeekMode.Start);
    writeWhole(this.#file, record);
    this.#file.syncDataSync();
  }

  close(): void {
    this.#file.close();
  }
}

interface FloorRecord {
  readonly sequence: bigint;
  readonly incarnation: Id;
  readonly serial: number;
}

function encodeRecord(sequence: bigint, incarnation: Id, serial: number): Uint8Array {
  const fields = new Uint8Array(48);
  const view = new DataView(fields.buffer);
  view.setBigUint64(0, sequence);
  fields.set(decodeBase32(incarnation), 8);
  view.setBigUint64(24, BigInt(serial));
  view.setBigUint64(40, VERSION);
  return concatBytes(fields, sha256(fields).subarray(0, 16));
}

function readSlot(file: Deno.FsFile, path: string, slot: number): FloorRecord | null {
  file.seekSync(slot * SLOT_STRIDE_BYTES, Deno.SeekMode.Start);
  const bytes = new Uint8Array(RECORD_BYTES);
  let length = 0;
  while (length < RECORD_BYTES) {
    const count = file.readSync(bytes.subarray(length));
    if (count === null) return null;
    length += count;
  }
  const fields = bytes.subarray(0, 48);
  if (!equalBytes(sha256(fields).subarray(0, 16), bytes.subarray(48))) return null;
  const view = new DataView(bytes.buffer);
  requireFormat(path, Number(view.getBigUint64(40)), Number(VERSION));
  return {
    sequence: view.getBigUint64(0),
    incarnation: encodeBase32(bytes.subarray(8, 24)),
    serial: Number(view.getBigUint64(24)),
  };
}

function writeWhole(file: Deno.FsFile, bytes: Uint8Array): void {
  let written = 0;
  while (written < bytes.length) written += file.writeSync(bytes.subarray(written));
}
