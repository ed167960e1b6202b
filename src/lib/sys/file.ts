import { encodeUtf8 } from "../../base/mod.ts";
import { LOCK_EX, LOCK_NB, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_WRONLY } from "./constants.ts";
import { closeDescriptor, openDescriptor, readSmallFile, writeDescriptor } from "./descriptor.ts";
import { check, checkUninterrupted, isErrno } from "./errors.ts";
import { cString, ffiBytes, libc } from "./libc.ts";

const syncListeners = new Set<() => void>();

/** A lock that this process holds. */
export interface FileLock {
  /** Releases the lock. The kernel also releases it when the process ends, in whatever way. */
  release(): void;
}

/** Result of {@linkcode lockFile}. */
export type LockAnswer =
  | { readonly kind: "locked"; readonly lock: FileLock }
  /** A different process holds the lock. Null when its pid is not in the file. */
  | { readonly kind: "held"; readonly holderPid: number | null };

/**
 * Takes a lock by `flock(2)` on a file, and writes this process's pid into it. Makes the file if it is missing.
 * Never delete the file: two processes could then lock two files of the same name.
 *
 * @throws {SyscallError}
 */
export function lockFile(path: string): LockAnswer {
  const fd = openDescriptor(path, O_RDWR | O_CREAT, 0o600);
  try {
    checkUninterrupted(() => libc.flock(fd, LOCK_EX | LOCK_NB), "flock", path);
    // In this order the file keeps its block, which a full disk would not give back.
    const pid = encodeUtf8(`${Deno.pid}\n`);
    writeDescriptor(fd, pid, path);
    check(libc.ftruncate(fd, BigInt(pid.length)), "ftruncate", path);
    return { kind: "locked", lock: new DescriptorLock(fd) };
  } catch (error) {
    closeDescriptor(fd);
    if (isErrno(error, "EAGAIN")) return { kind: "held", holderPid: readPid(path) };
    throw error;
  }
}

class DescriptorLock implements FileLock {
  readonly #fd: number;
  #held = true;

  constructor(fd: number) {
    this.#fd = fd;
  }

  release(): void {
    if (!this.#held) return;
    this.#held = false;
    closeDescriptor(this.#fd);
  }
}

function readPid(path: string): number | null {
  const text = readSmallFile(path).trim();
  return /^[1-9][0-9]*$/.test(text) ? Number(text) : null;
}

/**
 * Replaces a file so that after a power cut either the old or the new one is there, complete: a temporary
 * file beside it, `fsync`, `rename`, `fsync` of the directory. It blocks the thread until the file is on the
 * disk, so that two writes to one path cannot overtake each other.
 *
 * @param mode permission bits, 0o600 for secrets; the umask does not change them
 * @throws {SyscallError} when it is not certain that the file is on the disk. Do not retry after a failed
 *   `fsync`, because the kernel may have dropped the data that it could not write
 */
export function writeFileDurably(path: string, bytes: Uint8Array, mode: number): void {
  // One temporary name per path, so that the next call removes the file of a killed process.
  const temporary = `${path}.new`;
  const temporaryName = cString(temporary);
  libc.unlink(temporaryName);
  const fd = openDescriptor(temporary, O_WRONLY | O_CREAT | O_EXCL, mode);
  try {
    try {
      check(libc.fchmod(fd, mode), "fchmod", temporary);
      writeDescriptor(fd, ffiBytes(bytes), temporary);
      fsync(fd, temporary);
    } finally {
      closeDescriptor(fd);
    }
    check(libc.rename(temporaryName, cString(path)), "rename", path);
  } catch (error) {
    libc.unlink(temporaryName);
    throw error;
  }
  fsyncDirectory(process.getBuiltinModule("node:path").dirname(path));
}

/** Makes the names in a directory durable: new, renamed and deleted files. @throws {SyscallError} */
export function fsyncDirectory(path: string): void {
  const fd = openDescriptor(path, O_RDONLY);
  try {
    fsync(fd, path);
  } finally {
    closeDescriptor(fd);
  }
}

/** Calls `listener` each time that this module has waited for the disk. Returns a function that ends the calls. */
export function onFileSynced(listener: () => void): () => void {
  syncListeners.add(listener);
  return () => syncListeners.delete(listener);
}

function fsync(fd: number, path: string): void {
  check(libc.fsync(fd), "fsync", path);
  for (const listener of syncListeners) listener();
}
