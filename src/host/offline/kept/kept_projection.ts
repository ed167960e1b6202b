/**
 * A host keeps two copies of its last projection:
 *
 * - The one in the run directory serves an agent that restarts. It never lags behind the kernel: an older projection would
 *   delete SAs, and the journal lets none of them back.
 * - The one on the disk serves after a boot. It has no boot keys. It may lag, which is the same as losing the leader a little
 *   earlier. But a lost member or right, and a new epoch, are on the disk before the kernel has them, and so before the leader is told.
 *
 * A large copy is written as edits. At its end, the agent writes it whole, so that an earlier release can read it.
 * It also does so soon after a rotation, because the base of the edits has the secrets that were replaced.
 * A copy that cannot be written is deleted, which also works on a full disk.
 */
import {
  type Clock,
  type Id,
  isSameJson,
  type Logger,
  messageOf,
  RepeatingTask,
  shortageOf,
} from "../../../base/mod.ts";
import type { Projection } from "../../../model/mod.ts";
import { DamagedFileError, EditedFile, PROJECTION_FILE } from "../../files/mod.ts";
import type { NodeRecord } from "../../identity/identity.ts";
import type { BootKeys } from "../../keys/boot_keys.ts";
import type { LeaderProjection, NodeFiles, RunFiles } from "../../ports.ts";
import { encryptionIn } from "../keys/peers.ts";
import type { AttachmentStore } from "../../workloads/attachment_store.ts";
import { afterBoot } from "./after_boot.ts";
import { keepsGrants } from "./grants.ts";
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
/** Minimum time between two such writes of edits, which are too small to limit their own rate. */
const EDITS_REST_MS = 6_000;
/** How long the base of a large copy may keep replaced secrets. A hub with many networks rotates one of them every few minutes. */
const PURGE_MS = 600_000;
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
  /** Called at startup with each intact copy that this host has written, even if it is too old to be used. */
  readonly onRead?: (projection: Projection) => void;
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
  readonly content: Projection | null;
  /** A projection with the same grants. */
  readonly granted: Projection;
}

type Place = FoundProjection["from"];

const DIRECTORIES = { run: "the run directory", disk: "the state directory" } as const;

/** The two copies of the last projection. No method throws. */
export class KeptProjection {
  readonly #options: KeptProjectionOptions;
  readonly #writes: Readonly<Record<Place, RepeatingTask>>;
  readonly #purge: RepeatingTask;
  /** Null: nothing is kept. */
  readonly #files: Readonly<Record<Place, EditedFile<ProjectionFile>>> | null;
  readonly #faults = new Map<Place, string>();
  /** The copies that could be neither replaced nor deleted. */
  readonly #outdated = new Set<Place>();
  #found: FoundProjection | null = null;
  /** What the copies should have; null: there should be none, or they are an earlier process's. */
  #newest: Projection | null = null;
  readonly #unwritten = new Set<Place>();
  #revision = 0;
  #onDisk: DiskCopy | null = null;
  #diskRestsUntilMs = -Infinity;

  /** Reads the copies, and deletes those that are void. */
  constructor(options: KeptProjectionOptions) {
    this.#options = options;
    this.#writes = {
      run: new RepeatingTask(options.clock, () => this.#write("run")),
      disk: new RepeatingTask(options.clock, () => this.#write("disk")),
    };
    this.#purge = new RepeatingTask(options.clock, () => {
      for (const place of ["run", "disk"] as const) this.#write(place, { isWhole: true });
    });
    const { files, runFiles } = options;
    const plain = { encode: encodeProjectionFile, decode: decodeProjectionFile };
    this.#files = runFiles === undefined ? null : {
      run: new EditedFile(runFiles, PROJECTION_FILE, plain),
      disk: new EditedFile(files, PROJECTION_FILE, plain),
    };
    if (runFiles !== undefined) this.#found = this.#find();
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

  /** The fault, if a restart could bring back a right that was taken away. */
  get outdatedFault(): string | null {
    return this.#outdated.size > 0 ? this.fault : null;
  }

  /** Takes a projection of the leader. Call it before the kernel gets that. */
  keep(projection: LeaderProjection, revision = 0): void {
    if (this.#options.runFiles === undefined) return;
    if (projection.workAlone === "off") return this.discard();
    const isSplit = this.#files?.run.isSplit || this.#files?.disk.isSplit;
    if (isSplit && this.#newest !== null && losesLoanSecret(this.#newest, projection)) {
      this.#purge.later(PURGE_MS);
    }
    this.#found = null;
    this.#newest = projection;
    this.#revision = revision;
    this.#unwritten.add("run").add("disk");
    this.#write("run");
    if (this.#onDisk !== null && isUrgent(this.#onDisk, projection)) return this.#write("disk");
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
      this.#write(place, { isWhole: true });
      this.#writes[place].close();
    }
    this.#purge.close();
    this.#newest = null;
  }

  #find(): FoundProjection | null {
    const { bootId, bootKeys, peerKeys } = this.#options;
    const [run, disk] = [this.#read("run"), this.#read("disk")];
    if (disk !== null) {
      const { projection } = disk;
      this.#onDisk = { content: disk.bootId === bootId ? projection : null, granted: projection };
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
    const { record, store } = this.#options;
    try {
      const file = this.#files?.[place].read() ?? null;
      if (file === null) return null;
      const { clusterId, node, incarnation } = file.projection;
      if (clusterId !== record.clusterId || node.id !== record.nodeId) {
        throw new VoidFileError("belongs to a different host");
      }
      this.#options.onRead?.(file.projection);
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
      const reason = error instanceof VoidFileError || error instanceof DamagedFileError
        ? error.message
        : `cannot be read (${messageOf(error)})`;
      this.#fail(
        place,
        `${reason}. It is ignored, and will be replaced when a leader is reachable`,
      );
      return null;
    }
  }

  #write(place: Place, { isWhole = false }: { readonly isWhole?: boolean } = {}): void {
    const [projection, file] = [this.#newest, this.#files?.[place]];
    if (projection === null || file === undefined) return;
    const mustJoin = isWhole && file.isSplit;
    if (!this.#unwritten.has(place) && !mustJoin) return;
    try {
      this.#options.store.mark();
      const content = place === "run" ? projection : afterBoot(projection);
      const value = { bootId: this.#options.bootId, projection: content, revision: this.#revision };
      if (mustJoin || (isWhole && place === "run")) file.writeWhole(value);
      else if (place === "run") file.write(value);
      else if (!isSameJson(content, this.#onDisk?.content)) {
        if (isWhole) file.writeWhole(value);
        else this.#rest(file.write(value), file);
      }
      if (place === "disk") this.#onDisk = { content, granted: projection };
      this.#unwritten.delete(place);
      this.#faults.delete(place);
      this.#outdated.delete(place);
    } catch (error) {
      this.#fail(place, `cannot be written: ${shortageOf(error) ?? messageOf(error)}`);
      this.#writes[place].later(RETRY_MS);
    }
  }

  #rest(bytes: number, { isSplit }: EditedFile<ProjectionFile>): void {
    const restMs = Math.max(bytes / DISK_BYTES_PER_MS, isSplit ? EDITS_REST_MS : 0);
    this.#diskRestsUntilMs = this.#options.clock.monotonicMs() + Math.min(restMs, LONGEST_WAIT_MS);
  }

  #fail(place: Place, reason: string): void {
    const fault = `${PROJECTION_FILE} in ${DIRECTORIES[place]} ${reason}`;
    if (fault !== this.#faults.get(place)) this.#options.logger.warn(fault);
    this.#faults.set(place, fault);
    this.#remove(place);
  }

  #remove(place: Place): void {
    try {
      this.#files?.[place].remove();
      if (place === "disk") this.#onDisk = null;
      this.#outdated.delete(place);
    } catch (error) {
      this.#outdated.add(place);
      this.#faults.set(
        place,
        `${PROJECTION_FILE} in ${DIRECTORIES[place]} is outdated, and cannot be deleted ` +
          `(${messageOf(error)}). Delete it before the agent starts again`,
      );
    }
  }
}

function isUrgent({ content, granted }: DiskCopy, projection: Projection): boolean {
  // A copy of an earlier boot would be used if the one in the run directory were lost.
  return content === null || !keepsGrants(granted, projection);
}

function losesLoanSecret(before: Projection, after: Projection): boolean {
  if (before.loanSecrets?.secrets.length && !after.loanSecrets?.secrets.length) return true;
  return [...before.networks, before.transit].some((one) =>
    one?.encryption &&
    one.encryption.epochs[0]?.loanSecret !== encryptionIn(after, one.id)?.epochs[0]?.loanSecret
  );
}
