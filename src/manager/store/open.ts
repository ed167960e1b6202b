import type { Bytes, Clock, Id, Logger, Random } from "../../base/mod.ts";
import type { Limits, MemberId, Position } from "../../lib/raft/mod.ts";
import { LogDatabase, refuseNewerDatabase } from "./disk/database.ts";
import { RaftDisk } from "./disk/disk.ts";
import { Floor } from "./disk/floor.ts";
import { DATA_KEY_BYTES, Sealer } from "./disk/seal.ts";
import { DataLostError, type StoreFailedError } from "./errors.ts";
import type { RaftTransport, StateMachine, Store } from "./port.ts";
import { RaftStore } from "./raft_store.ts";
import type { Timing } from "./timing.ts";

/** SQLite's messages for errors that do not mean a damaged file. The runtime passes on no error codes. */
const NOT_THE_FILE = /is locked|is full|readonly|unable to open/;

/** Where a store gets the keys that seal its rows. */
export interface DataKeySource {
  /**
   * The data keys, newest first, while autolock keeps them; otherwise null, and they are in the file `data.key`. A
   * key that is added while the store runs seals from the next row on, so it must be durable.
   */
  readonly lockedKeys?: (() => Bytes | null) | undefined;
}

/** Options of {@linkcode createStore}. */
export interface CreateStoreOptions extends DataKeySource {
  /** Directory to create. */
  readonly directory: string;
  /** The cluster's incarnation: messages and rows of a different one are refused. */
  readonly incarnation: Id;
  /** For the key that seals the data on disk. */
  readonly random: Random;
  /**
   * The first member of a new cluster, and its only voter. Without it, the store is for a member without a
   * cluster, until a leader elsewhere adds it.
   */
  readonly founder?: MemberId;
  /** The initial state of a founder; none by default. */
  readonly snapshot?: Uint8Array;
  /** For a member whose id may have had a store before: as `Storage.promised`. */
  readonly promised?: Position | undefined;
}

/** Options of {@linkcode openSingleStore}. */
export interface SingleStoreOptions<Result> extends DataKeySource {
  /** Directory that {@linkcode createStore} has made. */
  readonly directory: string;
  /** Receives the committed entries; it must be empty. */
  readonly machine: StateMachine<Result>;
  /** For the salt of the sealed data. */
  readonly random: Random;
  /** Called once, when the disk has failed. The process must end, because it can acknowledge nothing. */
  readonly onFailure: (error: StoreFailedError | DataLostError) => void;
  /** Number of entries after which a snapshot is due. Large entries make it due earlier. */
  readonly snapshotEvery?: number;
  /** Number of entries to keep from before a snapshot, for followers that are slightly behind. */
  readonly keepEntries?: number;
}

/** Options of {@linkcode openStore}. */
export interface StoreOptions<Result> extends SingleStoreOptions<Result> {
  /** This member: its node's id. */
  readonly memberId: MemberId;
  /** For ticks. */
  readonly clock: Clock;
  /** Carries messages to the other managers. The caller closes it, after the store. */
  readonly transport: RaftTransport;
  /** Logs faulty messages of peers. */
  readonly logger: Logger;
  /** Default: {@linkcode LOCAL_TIMING}. It must be the same on all managers. */
  readonly timing?: Timing;
  /** Length of a tick in ms, if it may change while the store runs. Called before each tick. */
  readonly tickMs?: () => number;
  /** Whether `id` is a member that may not be in the log yet: see `RaftOptions.isNewMember`. */
  readonly isNewMember?: (id: MemberId) => boolean;
  /** A member's control address, for errors that name the leader. */
  readonly addressOf?: (id: MemberId) => string | null;
  /** Limits of the core that differ from the defaults. Its times come from `timing`. */
  readonly limits?: Partial<Omit<Limits, "heartbeatTicks" | "electionTicks">>;
}

/**
 * Creates the files of a new store, durably: `data.key`, `floor`, `log.db`, and the directory.
 *
 * @throws {Deno.errors.AlreadyExists} when the directory exists
 */
export function createStore(options: CreateStoreOptions): void {
  const { directory, incarnation, random } = options;
  Deno.mkdirSync(directory, { mode: 0o700 });
  const dataKey = options.lockedKeys?.() ?? writeDataKey(directory, random);
  Floor.create(`${directory}/floor`, incarnation).close();
  const database = new LogDatabase(
    `${directory}/log.db`,
    new Sealer(dataKey, random),
    incarnation,
  );
  database.transaction(() => writeFirstRows(database, options));
  database.close();
  syncDirectory(directory);
  syncDirectory(`${directory}/..`);
}

/**
 * Opens the store of one of several managers. It takes part as soon as its transport brings messages. A sole
 * voter leads when this returns.
 *
 * @throws {DataLostError} when promised data is missing or damaged: this member must no longer take part.
 * Remove it from the cluster, and let the host join as a new member.
 */
export function openStore<Result>(options: StoreOptions<Result>): Store<Result> {
  const disk = openDisk(options);
  return startOn(disk, () => new RaftStore({ ...options, disk, network: options }));
}

/**
 * Opens the store of a cluster with one manager, which leads when this returns. For several managers use
 * {@linkcode openStore}.
 *
 * @throws {DataLostError} when acknowledged entries are missing or damaged
 */
export function openSingleStore<Result>(options: SingleStoreOptions<Result>): Store<Result> {
  const disk = openDisk(options);
  return startOn(disk, () => {
    const [only, ...others] = disk.snapshot().membership.voters;
    if (only === undefined || others.length > 0) {
      throw new TypeError(
        `Cannot open ${options.directory} in single-manager mode: its cluster has several managers`,
      );
    }
    return new RaftStore({ ...options, memberId: only, disk, network: null });
  });
}

/** Where a store is, and what opens its rows. */
export interface StoreFiles extends DataKeySource {
  /** Directory of the store. */
  readonly directory: string;
  /** For the salt of the sealed data. */
  readonly random: Random;
}

/**
 * @throws {DataLostError} when anything is missing or damaged
 * @throws {FormatError} when the store is newer or older
 */
export function openDisk(files: StoreFiles): RaftDisk {
  return openFiles(files, (database, floor) => {
    database.requireFormat();
    return new RaftDisk(database, floor);
  });
}

/** Opens the database in whatever format it has, for a migration, and closes it. Throws as {@linkcode openStore}. */
export function withDatabase(files: StoreFiles, use: (database: LogDatabase) => void): void {
  openFiles(files, (database, floor) => {
    use(database);
    database.close();
    floor.close();
  });
}

/** Closes the files only if `use` throws. */
function openFiles<Result>(
  { directory, random, lockedKeys }: StoreFiles,
  use: (database: LogDatabase, floor: Floor) => Result,
): Result {
  const closing: { close(): void }[] = [];
  try {
    const dataKey = lockedKeys?.() ?? readDataKeys(directory);
    const floor = Floor.open(`${directory}/floor`);
    closing.push(floor);
    const sealer = new Sealer(dataKey, random, lockedKeys);
    const database = new LogDatabase(`${directory}/log.db`, sealer, floor.incarnation);
    closing.push(database);
    return use(database, floor);
  } catch (cause) {
    for (const file of closing) file.close();
    const error = lossOf(cause, directory);
    // A newer store may keep its keys or its floor in a different way.
    if (error instanceof DataLostError) refuseNewerDatabase(`${directory}/log.db`);
    throw error;
  }
}

function startOn<T>(disk: RaftDisk, start: () => T): T {
  try {
    return start();
  } catch (error) {
    disk.release();
    throw error;
  }
}

/** Reports a file that SQLite cannot read as lost data too: the operator has to do the same. */
function lossOf(cause: unknown, directory: string): unknown {
  if (!(cause instanceof Error)) return cause;
  const isUnreadable = "code" in cause && cause.code === "ERR_SQLITE_ERROR" &&
    !NOT_THE_FILE.test(cause.message);
  const isLost = cause instanceof DataLostError || cause instanceof Deno.errors.NotFound;
  if (!isUnreadable && !isLost) return cause;
  const reason = isUnreadable ? `log.db: ${cause.message}` : cause.message;
  return new DataLostError(
    `The store in ${directory} is damaged (${reason}), and acknowledged writes may be lost. ` +
      "Nothing was changed. Keep a copy of it, then remove this manager from the cluster and " +
      "join it again. If it is the only manager, restore the file system or a backup",
    { cause },
  );
}

function writeFirstRows(
  database: LogDatabase,
  { founder, snapshot, promised }: CreateStoreOptions,
): void {
  const membership = { voters: founder === undefined ? [] : [founder], learners: [] };
  // Index 0 stands for an empty state, so an initial state is at index 1.
  const start = snapshot === undefined ? { term: 0, index: 0 } : { term: 1, index: 1 };
  database.createTables();
  database.insertSnapshot({ ...start, membership }, snapshot ?? new Uint8Array());
  database.writeHardState({
    term: start.term,
    vote: null,
    commit: start.index,
    serial: 0,
    base: start,
    last: start,
    promised,
  });
}

function syncDirectory(path: string): void {
  const handle = Deno.openSync(path);
  handle.syncSync();
  handle.close();
}

function readDataKeys(directory: string): Bytes {
  const keys = Deno.readFileSync(`${directory}/data.key`);
  if (keys.length > 0 && keys.length % DATA_KEY_BYTES === 0) return keys;
  throw new DataLostError("data.key is truncated");
}

function writeDataKey(directory: string, random: Random): Bytes {
  const key = Deno.openSync(`${directory}/data.key`, { createNew: true, write: true, mode: 0o600 });
  const dataKey = random.bytes(DATA_KEY_BYTES);
  let written = 0;
  while (written < dataKey.length) written += key.writeSync(dataKey.subarray(written));
  key.syncSync();
  key.close();
  return dataKey;
}
