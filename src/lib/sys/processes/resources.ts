import { O_PATH } from "../constants.ts";
import { closeDescriptor, openDescriptor, readSmallFile } from "../descriptor.ts";
import { check } from "../errors.ts";
import { libc, pinnedBytes } from "../libc.ts";

/** Bytes that any user may still write to the file system of a path. @throws {SyscallError} */
export function freeBytes(path: string): number {
  const fd = openDescriptor(path, O_PATH);
  try {
    const statfs = pinnedBytes(256);
    check(libc.fstatfs(fd, statfs), "fstatfs", path);
    // struct statfs on 64-bit machines: f_bsize is its second word, f_bavail its fifth.
    const view = new DataView(statfs.buffer);
    return Number(view.getBigUint64(8, true) * view.getBigUint64(32, true));
  } finally {
    closeDescriptor(fd);
  }
}

/** How many descriptors this process has, and its soft `RLIMIT_NOFILE`. @throws when no descriptor is free */
export function descriptorUse(): { readonly openFiles: number; readonly maxOpenFiles: number } {
  const [, limit] = /^Max open files +(\d+)/m.exec(readSmallFile("/proc/self/limits")) ?? [];
  return { openFiles: [...Deno.readDirSync("/proc/self/fd")].length, maxOpenFiles: Number(limit) };
}
