/** Compresses older segments, and deletes the oldest where a quota is full. */
import type { Slicer } from "../../base/mod.ts";
import { removeIfThere } from "../files/mod.ts";
import type { LogDirectory } from "./log_directory.ts";
import { ENDINGS, listSegments, pack, type Segment } from "./segments.ts";

const MIB = 1024 * 1024;

/** Maximum number of bytes on one host's disk. */
export interface Quotas {
  /** For one network. A flood cannot fill it within a day. */
  readonly network: number;
  /** For all logs that one limited operator has turned on. */
  readonly operator: number;
  /** For all other logs, including those of networks that have been deleted. */
  readonly administrators: number;
}

export const QUOTAS: Quotas = {
  network: 128 * MIB,
  operator: 256 * MIB,
  administrators: 1024 * MIB,
};

/** Minimum size at which a segment counts, which bounds the number of files. */
const MIN_SEGMENT_BYTES = 32 * 1024;
/** How long a shipper has to read the end of a file before that is compressed. */
const PLAIN_MS = 15 * 60_000;
/** Maximum number of directories of one quota that only say that their files were dropped. */
const MAX_EMPTIED = 256;

/** The segments of one directory, oldest first. */
interface Usage {
  readonly directory: LogDirectory;
  readonly segments: { readonly segment: Segment; readonly bytes: number }[];
}

/** What a {@linkcode Housekeeping} works with. */
export interface HousekeepingOptions {
  readonly quotas: Quotas;
  readonly slicer: Slicer;
  readonly hostname: () => string;
  readonly nowMs: () => number;
  /** Whether a spool writes to this directory. */
  readonly isInUse: (directory: LogDirectory) => boolean;
  readonly onRemoved: (directory: LogDirectory) => void;
}

/** Keeps the logs of a host within their quotas. No two runs may overlap. */
export class Housekeeping {
  readonly #options: HousekeepingOptions;
  /** The sizes of compressed files, which never change. */
  #sizes = new Map<string, number>();

  constructor(options: HousekeepingOptions) {
    this.#options = options;
  }

  /** @throws when a directory cannot be read, or a file cannot be deleted */
  async run(directories: readonly LogDirectory[]): Promise<void> {
    const { quotas } = this.#options;
    const sizes = new Map<string, number>();
    const usages: Usage[] = [];
    for (const directory of directories) {
      await this.#packOlder(directory);
      const usage = await this.#measure(directory, sizes);
      await trim([usage], quotas.network);
      usages.push(usage);
    }
    this.#sizes = sizes;
    for (const [operatorId, own] of Map.groupBy(usages, ({ directory }) => directory.operatorId)) {
      await trim(own, operatorId === undefined ? quotas.administrators : quotas.operator);
      this.#removeEmpty(own);
    }
  }

  async #packOlder(directory: LogDirectory): Promise<void> {
    const { slicer, hostname, nowMs } = this.#options;
    const origin = { network: directory.network.name, host: hostname() };
    for (const segment of await listSegments(directory.path)) {
      const isNewest = segment.sequence >= directory.position.sequence;
      if (isNewest || !segment.endings.includes(ENDINGS.plain)) continue;
      try {
        const { mtime } = await Deno.stat(segment.stem + ENDINGS.plain);
        if (Math.abs(nowMs() - (mtime?.getTime() ?? 0)) >= PLAIN_MS) {
          await pack(segment, origin, slicer);
        }
      } catch {
        // The disk may be full. The plain file stays, counts against the quota, and is tried again.
      }
    }
  }

  async #measure(directory: LogDirectory, sizes: Map<string, number>): Promise<Usage> {
    const segments: Usage["segments"] = [];
    for (const segment of await listSegments(directory.path)) {
      let bytes = 0;
      for (const path of segment.endings.map((ending) => segment.stem + ending)) {
        const size = this.#sizes.get(path) ?? (await Deno.stat(path).catch(() => null))?.size ?? 0;
        if (path.endsWith(".gz")) sizes.set(path, size);
        bytes += size;
      }
      segments.push({ segment, bytes: Math.max(bytes, MIN_SEGMENT_BYTES) });
    }
    return { directory, segments };
  }

  #removeEmpty(usages: readonly Usage[]): void {
    const { isInUse, onRemoved } = this.#options;
    const hourOf = (directory: LogDirectory): string => directory.newest?.hour ?? "";
    const empty = usages.filter(({ segments }) => segments.length === 0)
      .map(({ directory }) => directory).filter((directory) => !isInUse(directory))
      .sort((one, other) => hourOf(one) > hourOf(other) ? -1 : 1);
    for (const [rank, directory] of empty.entries()) {
      // A segment may have been written since the directory was measured.
      if (directory.position.bytes > 0 || (directory.newest !== null && rank < MAX_EMPTIED)) {
        continue;
      }
      removeIfThere(directory.path);
      onRemoved(directory);
    }
  }
}

/** Deletes the oldest segments of these directories, until the rest fits. */
async function trim(usages: readonly Usage[], quota: number): Promise<void> {
  const hourOf = ({ segments: [first] }: Usage): string => first?.segment.hour ?? "~";
  let used = usages.flatMap(({ segments }) => segments).reduce((sum, { bytes }) => sum + bytes, 0);
  while (used > quota) {
    const oldest = usages.reduce((one, other) => hourOf(other) < hourOf(one) ? other : one);
    const first = oldest.segments.shift();
    if (first === undefined) return;
    for (const ending of first.segment.endings) {
      await Deno.remove(first.segment.stem + ending).catch((error) => {
        if (!(error instanceof Deno.errors.NotFound)) throw error;
      });
    }
    used -= first.bytes;
  }
}
