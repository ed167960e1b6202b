import { O_PATH, PR_SET_DUMPABLE, RLIMIT_NOFILE } from "../constants.ts";
import { closeDescriptor, openDescriptor, readSmallFile } from "../descriptor.ts";
import { check } from "../errors.ts";
import { libc, pinnedBytes } from "../libc.ts";

const DESCRIPTORS = "/proc/self/fd";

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
  // From Linux 6.2 on, the directory's size is that number. A leader has too many to list for each report.
  const { size } = Deno.statSync(DESCRIPTORS);
  const openFiles = size > 0 ? size : [...Deno.readDirSync(DESCRIPTORS)].length;
  return { openFiles, maxOpenFiles: Number(limit) };
}

/**
 * Raises the soft limit of open files to the hard one. The usual 1,024 are enough for only 150 workloads, and the
 * runtime of a compiled program does not raise them.
 */
export function raiseOpenFileLimit(): void {
  setOpenFileLimit("hard");
}

/** Sets the soft `RLIMIT_NOFILE`. Returns the former one. @throws {SyscallError} */
export function setOpenFileLimit(soft: bigint | "hard"): bigint {
  // struct rlimit: the soft limit, then the hard one.
  const limits = new BigUint64Array(2);
  check(libc.getrlimit(RLIMIT_NOFILE, limits), "getrlimit", "open files");
  const [former = 0n, hard = 0n] = limits;
  limits[0] = soft === "hard" ? hard : soft;
  if (limits[0] !== former) check(libc.setrlimit(RLIMIT_NOFILE, limits), "setrlimit", "open files");
  return former;
}

/**
 * Makes the kernel dump no core of this process until its next exec. `RLIMIT_CORE` would not do: it does not apply if
 * `core_pattern` is a pipe. @throws {SyscallError}
 */
export function forbidCoreDumps(): void {
  check(libc.prctl(PR_SET_DUMPABLE, 0n, 0n, 0n, 0n), "prctl", "PR_SET_DUMPABLE");
}
