/**
 * A host keeps two copies of its last projection:
 *
 * - The one in the run directory serves an agent that restarts. It never lags behind the kernel: an older projection would
 *   delete SAs, and the journal lets none of them back.
 * - The one on the disk serves after a boot. It has no boot keys. It may lag, which is the same as losing the leader a little
 *   earlier. But a lost member or right, and a new epoch, are on the disk before the kernel has them, and so before the leader is told.
 *
 * A copy that cannot be written is deleted, which also works on a full disk.
 */
import {
  type Bytes,
  type Clock,
  type Id,
  type Logger,
  messageOf,
  RepeatingTask,
  shortageOf,
} from "../../../base/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import { PROJECTION_FILE } from "../../files/mod.ts";
import type { NodeRecord } from "../../identity/identity.ts";
import type { BootKeys } from "../../keys/boot_keys.ts";
import type { LeaderProjection, NodeFiles, RunFiles } from "../../ports.ts";
import type { AttachmentStore } from "../../workloads/attachment_store.ts";
import { afterBoot } from "./after_boot.ts";
import { grantsOf, onlyAddsGrants } from "./grants.ts";
import {
  decodeProjectionFile,
  encodeProjectionFile,
  type ProjectionFile,
  VoidFileError,
} from "./projection_file.ts";

/** Minimum time that a write to the disk waits, so that it does not hold up the start of a workload. */
const SHORTEST_WAIT_MS = 250;
/** Maximum time that it waits. */
const LONGEST_WAIT_MS = 60_000;
/** Maximum rate of such writes, in bytes a millisecond: small hosts have flash that wears out. */
const DISK_BYTES_PER_MS = 10;
/** Maximum size of a copy in the run directory that is written for each projection. A larger one is deleted first. */
const SMALL_BYTES = 64 * 1024;
/** How long the larger one stays away: a busy cluster sends many projections in a second. The time grows with its size. */
const LARGE_WAIT = { shortestMs: 1_000, longestMs: 30_000, bytesPerMs: 128 } as const;
/** How long to wait after a write has failed. */
const RETRY_MS = 5_000;

/** Ports of {@linkcode KeptProjection}. */
export interface KeptProjectionOptions {
  readonly files: NodeFiles;
  /** Absent: nothing is kept. */
  readonly runFiles?: RunFiles | undefined;
  readonly record: Pick<NodeRecord, "clusterId" | "nodeId" | "incarnation">;
  /** The kernel's boot id. */
  readonly bootId: string;
  readonly bootKeys: Pick<BootKeys, "has">;
  /** Whether this boot's key has been used with peers, so that a projection may have an earlier one. */
  readonly peerKeys: { hasStatements(incarnation: Id): boolean };
  /** The copies count only beside the attachments with which they were written. */
  readonly store: Pick<AttachmentStore, "isMarked" | "mark">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A copy that an earlier process has left, and that may be used. */
export interface FoundProjection extends Omit<ProjectionFile, "bootId"> {
  readonly from: "run" | "disk";
}

/** The copy on the disk. */
interface DiskCopy {
  /** Null if it is of a different boot. */
  readonly digest: string | null;
  readonly grants: ReadonlySet<string>;
  /** The last projection that was found to have all these grants. */
  readonly covering?: Projection;
}

type Place = FoundProjection["from"];

const DIRECTORIES = { run: "the run directory", disk: "the state directory" } as const;

/** The two copies of the last projection. No method throws. */
export class KeptProjection {
  readonly #options: KeptProjectionOptions;
  readonly #writes: Readonly<Record<Place, RepeatingTask>>;
  readonly #faults = new Map<Place, string>();
  #found: FoundProjection | null = null;
  /** What the copies should have; null: there should be none, or they are an earlier process's. */
  #newest: Projection | null = null;
  readonly #unwritten = new Set<Place>();
  #revision = 0;
  #runBytes = 0;
  #onDisk: DiskCopy | null = null;
  #diskRestsUntilMs = -Infinity;

  /** Reads the copies, and deletes those that are void. */
  constructor(options: KeptProjectionOptions) {
    this.#options = options;
    this.#writes = {
      run: new RepeatingTask(options.clock, () => this.#write("run")),
      disk: new RepeatingTask(options.clock, () => this.#write("disk")),
    };
    if (options.runFiles !== undefined) this.#found = this.#find();
  }

  /** The copy to use while no leader has sent a projection; null: there is none. */
  get found(): FoundProjection | null {
    return this.#found;
  }

  /** Whether this host may go on without a leader. */
  get isInUse(): boolean {
    return this.#found !== null || this.#newest !== null;
  }

  /** Why a copy could not be read or written; null: all is well. */
  get fault(): string | null {
    return this.#faults.get("disk") ?? this.#faults.get("run") ?? null;
  }

  /** Takes a projection of the leader. Call it before the kernel gets that. */
  keep(projection: LeaderProjection, revision = 0): void {
    if (this.#options.runFiles === undefined) return;
    if (projection.workAlone === "off") return this.discard();
    this.#found = null;
    this.#newest = projection;
    this.#revision = revision;
    this.#unwritten.add("run").add("disk");
    if (this.#runBytes <= SMALL_BYTES) this.#write("run");
    else {
      this.#remove("run");
      const { shortestMs, longestMs, bytesPerMs } = LARGE_WAIT;
      this.#writes.run.later(
        Math.max(shortestMs, Math.min(this.#runBytes / bytesPerMs, longestMs)),
      );
    }
    const old = this.#onDisk;
    if (old !== null) {
      if (isUrgent(old, projection)) return this.#write("disk");
      this.#onDisk = { ...old, covering: projection };
    }
    const restMs = this.#diskRestsUntilMs - this.#options.clock.monotonicMs();
    this.#writes.disk.later(Math.max(SHORTEST_WAIT_MS, restMs));
  }

  /** Deletes both copies, until the next projection. */
  discard(): void {
    this.#found = this.#newest = null;
    this.#faults.clear();
    this.#remove("run");
    this.#remove("disk");
  }

  /** Writes what the copies lack, and stops. */
  close(): void {
    for (const place of ["run", "disk"] as const) {
      this.#write(place);
      this.#writes[place].close();
    }
    this.#newest = null;
  }

  #find(): FoundProjection | null {
    const { bootId, bootKeys, peerKeys } = this.#options;
    const [run, disk] = [this.#read("run"), this.#read("disk")];
    if (disk !== null) {
      const digest = disk.bootId === bootId ? disk.projection.digest : null;
      this.#onDisk = { digest, grants: grantsOf(disk.projection) };
    }
    if (run?.bootId === bootId) {
      // Without the key's journal, the SAs in the kernel would count as foreign, and their policies be deleted.
      const { node: { bootKey }, incarnation } = run.projection;
      const knowsSas = bootKey === null || bootKeys.has(bootKey) ||
        peerKeys.hasStatements(incarnation);
      return knowsSas
        ? {
          projection: run.projection,
          ...(run.revision && { revision: run.revision }),
          from: "run",
        }
        : null;
    }
    // If a leader was heard in this boot, the kernel may have more than this copy.
    if (disk === null || disk.bootId === bootId) return null;
    return {
      projection: disk.projection,
      ...(disk.revision && { revision: disk.revision }),
      from: "disk",
    };
  }

  #read(place: Place): ProjectionFile | null {
    const { files, runFiles, record, store } = this.#options;
    try {
      const bytes = (place === "run" ? runFiles : files)?.read(PROJECTION_FILE) ?? null;
      if (bytes === null) return null;
      const file = decodeProjectionFile(bytes);
      const { clusterId, node, incarnation } = file.projection;
      if (clusterId !== record.clusterId || node.id !== record.nodeId) {
        throw new VoidFileError("is of a different host");
      }
      if (incarnation !== record.incarnation?.id) {
        throw new VoidFileError("is from before a restore or a recovery");
      }
      if (!store.isMarked) {
        throw new VoidFileError(
          "is outdated: an older agent has run since, or attachments.db is new",
        );
      }
      return file;
    } catch (error) {
      const reason = error instanceof VoidFileError
        ? error.message
        : `cannot be read (${messageOf(error)})`;
      this.#fail(place, `${reason}. It is not used, and the next leader replaces it`);
      return null;
    }
  }

  #write(place: Place): void {
    const projection = this.#newest;
    if (projection === null || !this.#unwritten.has(place)) return;
    try {
      this.#options.store.mark();
      if (place === "run") this.#writeRun(projection);
      else this.#writeDisk(afterBoot(projection));
      this.#unwritten.delete(place);
      this.#faults.delete(place);
    } catch (error) {
      this.#fail(place, `cannot be written: ${shortageOf(error) ?? messageOf(error)}`);
      this.#writes[place].later(RETRY_MS);
    }
  }

  #writeRun(projection: Projection): void {
    const bytes = this.#encode(projection);
    this.#runBytes = bytes.length;
    this.#options.runFiles?.replace(PROJECTION_FILE, bytes);
  }

  #writeDisk(projection: Projection): void {
    const { files, clock } = this.#options;
    if (projection.digest === this.#onDisk?.digest) return;
    const bytes = this.#encode(projection);
    files.write(PROJECTION_FILE, bytes);
    this.#onDisk = { digest: projection.digest, grants: grantsOf(projection) };
    this.#diskRestsUntilMs = clock.monotonicMs() +
      Math.min(bytes.length / DISK_BYTES_PER_MS, LONGEST_WAIT_MS);
  }

  #encode(projection: Projection): Bytes {
    return encodeProjectionFile({
      bootId: this.#options.bootId,
      projection,
      revision: this.#revision,
    });
  }

  #fail(place: Place, reason: string): void {
    const fault = `${PROJECTION_FILE} in ${DIRECTORIES[place]} ${reason}`;
    if (fault !== this.#faults.get(place)) this.#options.logger.warn(fault);
    this.#faults.set(place, fault);
    this.#remove(place);
  }

  #remove(place: Place): void {
    const { files, runFiles } = this.#options;
    try {
      (place === "run" ? runFiles : files)?.remove(PROJECTION_FILE);
      if (place === "disk") this.#onDisk = null;
    } catch (error) {
      this.#faults.set(
        place,
        `${PROJECTION_FILE} in ${DIRECTORIES[place]} is outdated, and cannot be deleted ` +
          `(${messageOf(error)}). Delete it before the agent starts again`,
      );
    }
  }
}

function isUrgent({ digest, grants, covering }: DiskCopy, projection: Projection): boolean {
  // A copy of an earlier boot would be used if the one in the run directory were lost.
  if (digest === null) return true;
  if (covering !== undefined && onlyAddsGrants(covering, projection)) return false;
  return !grants.isSubsetOf(grantsOf(projection));
}
