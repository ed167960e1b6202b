import type { DatabaseSync } from "node:sqlite";
import {
  FormatError,
  type Id,
  isObject,
  messageOf,
  requireFormat,
  shortageOf,
} from "../../base/mod.ts";
import { openDatabase } from "../../lib/sqlite/mod.ts";
import type { PublishedPort, WorkloadIdentity } from "../../model/mod.ts";
import { HostError } from "../host_error.ts";
import type { LocatedWorkload, PlaceUse } from "../ports.ts";
import type { Spare } from "./spares/spare.ts";
import type { AttachmentPhase } from "./endpoint_life.ts";

/** Version of the records. A later layout of the tables has to set SQLite's `user_version` above it. */
const VERSION = 1;

/**
 * The host's own interfaces have a table of their own. Release a1c3dc2 does not read it, and so takes them out of the
 * kernel. It is made with its first row, because the file must open on a full disk.
 */
const HOST_TABLE = "host_interface";
/** One row has all spare endpoints. Older releases do not read it. It is made with that row, too. */
const SPARE_TABLE = "spare";
const COLUMNS = "(id TEXT PRIMARY KEY, record TEXT NOT NULL) STRICT";

/**
 * A row that is no attachment. A release that keeps no projection takes it for an interrupted request, and changes it at
 * its start. So while it is unchanged, no such release has run.
 */
const MARK: AttachmentRecord = {
  v: 1,
  id: "mark",
  phase: "asking",
  requestId: "",
  bodyHash: "",
  workload: { target: { kind: "handover", path: null }, namespace: "" },
  name: null,
  lease: false,
  endpoints: [],
  createdAtMs: 0,
};

/** One interface of an attachment. */
export interface AttachedEndpoint {
  readonly endpointId: Id;
  /** Null until the leader has resolved the network's name. */
  readonly networkId: Id | null;
  /** Name in the workload: the client's choice, or the first `ethN` that was free at the time. */
  readonly interfaceName: string;
  /** The endpoint existed before the attachment, and stays when the attachment ends. */
  readonly reserved: boolean;
  /** The names and ports that its workload has asked for. Records of older agents have none. */
  readonly use?: PlaceUse;
  /** True when the host has granted these, and the leader has not confirmed them. */
  readonly isUnclaimed?: boolean;
  /** True when it was a kept place. */
  readonly isResumed?: boolean;
  /** True when the workload has chosen the address. */
  readonly isFixed?: boolean;
}

/** An attachment as it is on this host's disk. It is never in the replicated log. */
export interface AttachmentRecord extends WorkloadIdentity {
  readonly v: 1;
  readonly id: Id;
  readonly phase: AttachmentPhase;
  /** With `kept`: the hours that the host has run with a leader since. */
  readonly keptHours?: number;
  /** True when the workload has lost an endpoint while its host could not know. */
  readonly isCutOff?: boolean;
  readonly requestId: string;
  readonly bodyHash: string;
  readonly workload: LocatedWorkload;
  /** What its runtime calls it; absent: the workload is not a container. */
  readonly container?: string | undefined;
  /** True when a sandbox may take its addresses. */
  readonly isSandboxed?: true;
  /** The name of a container of Docker, as soon as it is known. */
  readonly owner?: string | undefined;
  /** The name with which its endpoints were made. */
  readonly name: string | null;
  /** The aliases with which its first endpoint was made. Records of older agents have none. */
  readonly aliases?: readonly string[] | undefined;
  /** The ports that it has published without a leader. The leader may refuse them later. */
  readonly sparePorts?: readonly PublishedPort[];
  readonly lease: boolean;
  readonly endpoints: readonly AttachedEndpoint[];
  /** Where a host's own interface is, for the time without a projection. It has one from the phase `present` on. */
  readonly place?: { readonly networkName: string; readonly subnet: string; readonly ip: string };
  readonly createdAtMs: number;
}

/** Earlier releases know neither `kept` nor `cut-off`. They take both for `leaving`, and 0.3.0 knows `isHeld`. */
type StoredRecord = AttachmentRecord & { readonly isHeld?: boolean };

function toStored(record: AttachmentRecord): StoredRecord {
  if (record.phase === "kept") return { ...record, phase: "leaving", isHeld: true };
  return record.phase === "cut-off" ? { ...record, phase: "leaving" } : record;
}

function fromStored({ isHeld, ...record }: StoredRecord): AttachmentRecord {
  if (isHeld === true) return { ...record, phase: "kept" };
  return record.isCutOff === true && record.endpoints.length === 0
    ? { ...record, phase: "cut-off" }
    : record;
}

/** Whether the attachment is an interface of the host itself. */
export function isOfHost({ workload }: AttachmentRecord): boolean {
  return workload.target.kind === "host";
}

/** What a person can do when the file at this path is damaged or missing. */
export function lostAttachmentsAdvice(path: string): string {
  return "Restore it from a good copy. If you have none, save a copy of the state directory, and " +
    `start with an empty file: \`truncate -s 0 ${path}\`. Then attach the workloads again, and ` +
    "free their old endpoints with `agent endpoint rm`";
}

/**
 * Attachments on disk. A record is written before any request to the leader and any change to the kernel, so
 * a crash leaves no endpoint without a record.
 *
 * All methods throw a {@linkcode HostError} that names the file, or a {@linkcode FormatError}.
 */
export class AttachmentStore {
  readonly #path: string;
  readonly #database: DatabaseSync;
  #isMarked: boolean;

  /** Opens the file, or makes it. */
  constructor(path: string) {
    this.#path = path;
    this.#database = this.#use(() => {
      const database = openDatabase(path);
      // SQLite gives the write-ahead log the same mode.
      Deno.chmodSync(path, 0o600);
      return database;
    });
    // With an exclusive lock, SQLite needs no file for shared memory. So the database also opens on a full disk.
    this.#use(() => {
      this.#database.exec("PRAGMA locking_mode = EXCLUSIVE");
      const layout = this.#database.prepare("PRAGMA user_version").get()?.user_version;
      requireFormat(path, layout || VERSION, VERSION);
      this.#database.exec(`
        PRAGMA journal_mode = WAL;
        PRAGMA synchronous = FULL;
        CREATE TABLE IF NOT EXISTS attachment ${COLUMNS};
      `);
    });
    this.#isMarked = this.#use(() =>
      this.#database.prepare("SELECT 1 FROM attachment WHERE id = ? AND record = ?")
        .get(MARK.id, JSON.stringify(MARK)) !== undefined
    );
  }

  /** Whether the file is the one that was marked, and no older release has used it since. */
  get isMarked(): boolean {
    return this.#isMarked;
  }

  /** Writes only if the mark is missing. */
  mark(): void {
    if (!this.#isMarked) this.write(MARK);
    this.#isMarked = true;
  }

  /** Those of workloads, then those of the host, each oldest first. */
  readAll(): AttachmentRecord[] {
    return this.#use(() => {
      const rows = this.#tables().flatMap((table) =>
        this.#database.prepare(`SELECT record FROM ${table} WHERE id != ? ORDER BY rowid`).all(
          MARK.id,
        )
      );
      return rows.map((row) => {
        const record: unknown = JSON.parse(String(row.record));
        if (isObject(record)) requireFormat(this.#path, record.v, VERSION);
        if (!isObject(record) || record.v !== VERSION) {
          throw new SyntaxError("a record has no version");
        }
        // Only this program writes the file.
        return fromStored(record as unknown as StoredRecord);
      });
    });
  }

  /** Adds or replaces; durable when it returns. */
  write(record: AttachmentRecord): void {
    const table = isOfHost(record) ? HOST_TABLE : "attachment";
    if (table === HOST_TABLE) {
      this.#use(() => this.#database.exec(`CREATE TABLE IF NOT EXISTS ${table} ${COLUMNS}`));
    }
    // A row keeps its number when it is updated, and so its place in the order.
    const sql = `INSERT INTO ${table} (id, record) VALUES (?, ?) ` +
      "ON CONFLICT (id) DO UPDATE SET record = excluded.record";
    this.#use(() => this.#database.prepare(sql).run(record.id, JSON.stringify(toStored(record))));
  }

  /** Writes records, and removes those that are null. A crash leaves all changes or none. */
  change(records: ReadonlyMap<Id, AttachmentRecord | null>): void {
    this.#use(() => this.#database.exec("BEGIN"));
    try {
      for (const [id, record] of records) {
        if (record === null) this.remove(id);
        else this.write(record);
      }
      this.#use(() => this.#database.exec("COMMIT"));
    } finally {
      // On a full disk, SQLite may have rolled back by itself.
      if (this.#database.isTransaction) this.#use(() => this.#database.exec("ROLLBACK"));
    }
  }

  /** Does nothing if there is no such record. */
  remove(id: Id): void {
    this.#use(() => {
      for (const table of this.#tables()) {
        this.#database.prepare(`DELETE FROM ${table} WHERE id = ?`).run(id);
      }
    });
  }

  /** As they were last written. */
  readSpares(): readonly Spare[] {
    return this.#use(() => {
      if (!this.#hasTable(SPARE_TABLE)) return [];
      const row = this.#database.prepare(`SELECT record FROM ${SPARE_TABLE}`).get();
      return row === undefined ? [] : JSON.parse(String(row.record));
    });
  }

  /** Replaces all; durable when it returns. */
  writeSpares(spares: readonly Spare[]): void {
    this.#use(() => {
      this.#database.exec(`CREATE TABLE IF NOT EXISTS ${SPARE_TABLE} ${COLUMNS}`);
      this.#database.prepare(`REPLACE INTO ${SPARE_TABLE} VALUES ('all', ?)`).run(
        JSON.stringify(spares),
      );
    });
  }

  /** Closes the file. */
  close(): void {
    this.#database.close();
  }

  #tables(): string[] {
    return this.#hasTable(HOST_TABLE) ? ["attachment", HOST_TABLE] : ["attachment"];
  }

  #hasTable(name: string): boolean {
    return this.#database.prepare("SELECT 1 FROM sqlite_schema WHERE name = ?").get(name) !==
      undefined;
  }

  /** The messages of SQLite name no file. */
  #use<Result>(work: () => Result): Result {
    try {
      return work();
    } catch (cause) {
      if (cause instanceof FormatError) throw cause;
      const reason = messageOf(cause);
      const isDamaged = cause instanceof SyntaxError ||
        /malformed|not a database|no such/.test(reason);
      const message = isDamaged
        ? `${this.#path} is damaged (${reason}). ${lostAttachmentsAdvice(this.#path)}`
        : `Cannot use ${this.#path}: ${shortageOf(cause) ?? reason}`;
      throw new HostError("host-exhausted", message, { cause });
    }
  }
}
