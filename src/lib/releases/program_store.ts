import { createHash } from "node:crypto";
import { existsSync, readdirSync, rmSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { assert, type Bytes, plainBytes } from "../../base/mod.ts";
import type { ReleaseProgram } from "../../model/mod.ts";
import { freeBytes } from "../sys/mod.ts";
import { ReleaseError } from "./release_error.ts";
import { removeUnusedRuntimes } from "./runtimes.ts";

/** Maximum size of a program. */
export const MAX_PROGRAM_BYTES = 256_000_000;
/** Maximum size of the part of a program that one request carries. */
export const MAX_PART_BYTES = 524_288;
/** Minimum of room that a program leaves on the disk, for the log and the workloads. */
const RESERVE_BYTES = 100_000_000;

/** Programs by their hashes. A file grows in parts, and gets its name only when its hash is right. No call holds the thread. */
export class ProgramStore {
  /** Exists from the first write on. */
  readonly directory: string;

  /** The programs of the agent with this state directory. */
  constructor(stateDir: string) {
    this.directory = `${stateDir}/programs`;
  }

  /** Where a complete program is. */
  pathOf(sha256: string): string {
    assert(/^[0-9a-f]{64}$/.test(sha256), "a hash is hexadecimal");
    return `${this.directory}/${sha256}`;
  }

  /** Null: the program is not complete here. */
  sizeOf(sha256: string): number | null {
    return sizeAt(this.pathOf(sha256));
  }

  /** Number of bytes that have come so far. */
  receivedOf(sha256: string): number {
    return this.sizeOf(sha256) ?? sizeAt(`${this.pathOf(sha256)}.part`) ?? 0;
  }

  /** Adds a part, unless it would leave a gap. @throws {ReleaseError} without room, and for a wrong size or hash */
  async write(
    program: Omit<ReleaseProgram, "architecture">,
    offset: number,
    bytes: Uint8Array,
  ): Promise<void> {
    const { sha256, sizeBytes } = program;
    if (sizeBytes > MAX_PROGRAM_BYTES || offset + bytes.length > sizeBytes) {
      throw new ReleaseError(
        `The program is larger than ${plainBytes(Math.min(sizeBytes, MAX_PROGRAM_BYTES))}`,
      );
    }
    if (this.sizeOf(sha256) !== null || offset > this.receivedOf(sha256)) return;
    Deno.mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    this.requireRoom(sizeBytes - offset);
    const partial = `${this.pathOf(sha256)}.part`;
    await writeAt(partial, offset, bytes);
    if (offset + bytes.length < sizeBytes) return;
    await requireHash(partial, sha256);
    await Deno.chmod(partial, 0o700);
    await Deno.rename(partial, this.pathOf(sha256));
  }

  /** A part of a complete program. */
  async read(sha256: string, offset: number, length: number): Promise<Bytes> {
    using file = await Deno.open(this.pathOf(sha256));
    await file.seek(offset, Deno.SeekMode.Start);
    const bytes = new Uint8Array(length);
    return bytes.subarray(0, await file.read(bytes) ?? 0);
  }

  /** Hashes a complete program again. @throws {ReleaseError} when it has changed; then it is removed */
  verify(sha256: string): Promise<void> {
    return requireHash(this.pathOf(sha256), sha256);
  }

  /** Checks the free space, after removing unused runtimes if it is short. @throws {ReleaseError} unless this many bytes more leave the reserve */
  requireRoom(bytes: number, directory: string = this.directory): void {
    const needed = bytes + RESERVE_BYTES;
    if (freeBytes(directory) < needed) removeUnusedRuntimes(dirname(this.directory));
    const free = freeBytes(directory);
    if (free >= needed) return;
    throw new ReleaseError(
      `${directory} needs ${plainBytes(needed)} of free space, but has ${plainBytes(free)}`,
    );
  }

  /** Removes all programs but these, and the `spared` newest of the others. */
  prune(kept: readonly string[], spared = 0): void {
    if (!existsSync(this.directory)) return;
    readdirSync(this.directory).filter((name) => !kept.some((hash) => name.startsWith(hash)))
      .map((name) => `${this.directory}/${name}`)
      .sort((one, other) => statSync(other).mtimeMs - statSync(one).mtimeMs)
      .slice(spared).forEach((path) => rmSync(path, { force: true }));
  }
}

function sizeAt(path: string): number | null {
  return statSync(path, { throwIfNoEntry: false })?.size ?? null;
}

async function writeAt(path: string, offset: number, bytes: Uint8Array): Promise<void> {
  using file = await Deno.open(path, { write: true, create: true, mode: 0o600 });
  await file.seek(offset, Deno.SeekMode.Start);
  for (let done = 0; done < bytes.length;) done += await file.write(bytes.subarray(done));
  // One sync of the whole file would hold up those of Raft's log.
  await file.syncData();
}

/** The SHA-256 of a file, in hexadecimal. */
export async function hashOfFile(path: string): Promise<string> {
  const hash = createHash("sha256");
  for await (const part of (await Deno.open(path)).readable) hash.update(part);
  return hash.digest("hex");
}

async function requireHash(path: string, sha256: string): Promise<void> {
  if (await hashOfFile(path) === sha256) return;
  await Deno.remove(path);
  throw new ReleaseError("The program's hash does not match the signed checksum list");
}
