import { lastErrno } from "./libc.ts";

/** The kernel's name of an error number, or `errno 4711` for one without a name here. */
export type AnyErrnoName = `E${string}` | `errno ${number}`;

/** A system call that failed. */
export class SyscallError extends Error {
  /** For logs and stack traces. */
  override name = "SyscallError";
  /** As in its manual page: `setns`. */
  readonly call: string;
  /** The kernel's error number (positive). */
  readonly errno: number;
  /** Name of the error number, for comparisons: `ENOENT`. */
  readonly errnoName: AnyErrnoName;
  /** Object of the call: a path, an option, a program. */
  readonly path?: string;

  /** An error of this call. `errno` is positive. */
  constructor(call: string, errno: number, path?: string) {
    const [name, meaning] = describeErrno(errno);
    super(`${call}${path === undefined ? "" : ` ${path}`} failed: ${meaning} (${name})`);
    this.call = call;
    this.errno = errno;
    this.errnoName = name;
    if (path !== undefined) this.path = path;
  }
}

function describeErrno(errno: number): [name: AnyErrnoName, meaning: string] {
  const { getSystemErrorMap } = process.getBuiltinModule("node:util");
  const [name, meaning] = getSystemErrorMap().get(-errno) ?? [];
  if (name === undefined || meaning === undefined) {
    return [`errno ${errno}`, "the kernel returned an unexpected error"];
  }
  return [`E${name.slice(1)}`, meaning];
}

/**
 * Returns the result of a system call.
 *
 * @throws {SyscallError} when the result is −1. Use it right after the call, before a different call changes
 * errno
 */
export function check(result: number, call: string, path?: string): number {
  if (result === -1) throw new SyscallError(call, lastErrno(), path);
  return result;
}

/** Whether `error` is a failed call with one of these errno names. */
export function isErrno(error: unknown, ...names: readonly AnyErrnoName[]): error is SyscallError {
  return error instanceof SyscallError && names.includes(error.errnoName);
}

/** Like {@linkcode check}, but repeats the call when a signal interrupted it. */
export function checkUninterrupted(call: () => number, name: string, path?: string): number {
  for (;;) {
    const result = call();
    if (result !== -1) return result;
    const error = new SyscallError(name, lastErrno(), path);
    if (error.errnoName !== "EINTR") throw error;
  }
}
