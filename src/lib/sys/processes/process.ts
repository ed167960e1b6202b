import type { NamespaceIdentity } from "../../../model/mod.ts";
import { readLink, readSmallFile } from "../descriptor.ts";
import { isErrno, type SyscallError } from "../errors.ts";
import { libc } from "../libc.ts";

/** A pid with its start time: it distinguishes a process from a later one with the same pid. */
export interface ProcessIdentity {
  /** The kernel reuses the number for a different process later. */
  readonly pid: number;
  /** Start time in the kernel's clock ticks since boot, so only comparable within one boot. */
  readonly startTicks: number;
}

/**
 * Identifies the process that has a pid now.
 *
 * @returns null when there is no such process, or it has ended and its parent has not waited for it yet
 */
export function identifyProcess(pid: number): ProcessIdentity | null {
  let text: string;
  try {
    text = readSmallFile(`/proc/${pid}/stat`);
  } catch (error) {
    if (isGone(error)) return null;
    throw error;
  }
  // proc_pid_stat(5): the second field is the program's name in brackets, with any bytes in it.
  // After it: [0] state, [17] number of threads, [19] start time.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const state = fields[0];
  const threads = Number(fields[17]);
  // The first thread may have ended while others still run. Then the process still runs.
  if (state === "X" || (state === "Z" && threads <= 1)) return null;
  return { pid, startTicks: Number(fields[19]) };
}

/** Whether the process still runs. A different process with the same pid does not count. */
export function isRunning(process: ProcessIdentity): boolean {
  return identifyProcess(process.pid)?.startTicks === process.startTicks;
}

/**
 * The pids of the processes in a network namespace, this one included. A process counts by its first thread, or
 * by any thread when the first has ended. Processes that start or end meanwhile may be missing or listed.
 *
 * @throws {SyscallError} `EACCES` when the namespace of a process cannot be read: a process that cannot be seen
 *   must never look like one that has ended
 */
export function pidsInNamespace(namespace: NamespaceIdentity): number[] {
  const wanted = `net:[${namespace.inode}]`;
  const pids: number[] = [];
  for (const { name } of Deno.readDirSync("/proc")) {
    if (!/^[0-9]+$/.test(name)) continue;
    const link = readNamespaceLink(`/proc/${name}`);
    const isInside = link === null ? isAnyThreadInside(name, wanted) : link === wanted;
    if (isInside) pids.push(Number(name));
  }
  return pids.sort((left, right) => left - right);
}

function isAnyThreadInside(pid: string, wanted: string): boolean {
  try {
    for (const { name } of Deno.readDirSync(`/proc/${pid}/task`)) {
      if (readNamespaceLink(`/proc/${pid}/task/${name}`) === wanted) return true;
    }
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  return false;
}

/** `net:[…]` of a process's or thread's directory; null when it has ended, also when it is a zombie. */
function readNamespaceLink(directory: string): string | null {
  try {
    return readLink(`${directory}/ns/net`);
  } catch (error) {
    if (isGone(error)) return null;
    if (isErrno(error, "EACCES", "EPERM")) return inferNamespaceLink(directory, error);
    throw error;
  }
}

/**
 * Finds `net:[…]` of a process whose link this one may not read (because of an LSM, or missing capabilities).
 * `/proc/<pid>/net` is readable by all, and its files have different inodes in each namespace. This identifies
 * at least the processes in our own namespace, such as the host's daemons.
 */
function inferNamespaceLink(directory: string, denied: SyscallError): string | null {
  let inode: number | null;
  try {
    inode = Deno.statSync(`${directory}/net/dev`).ino;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
  if (inode === Deno.statSync("/proc/thread-self/net/dev").ino) {
    return readLink("/proc/thread-self/ns/net");
  }
  throw denied;
}

function isGone(error: unknown): boolean {
  return isErrno(error, "ENOENT", "ESRCH");
}

/** The kernel's boot id, 36 characters; it changes with each boot. @throws {SyscallError} */
export function bootId(): string {
  return readSmallFile("/proc/sys/kernel/random/boot_id").trim();
}

/** The host's name, as the kernel has it. */
export function hostname(): string {
  return Deno.hostname();
}

/** Whether the effective user is root. */
export function isRoot(): boolean {
  return libc.geteuid() === 0;
}

/**
 * Runs an action that usually needs root. When the kernel denies it to a different user, the error says what helps.
 * It does not refuse beforehand, because a user may have the directories and the capabilities.
 *
 * @param what completes "Only root may …"
 */
export async function needingRoot<T>(what: string, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (cause) {
    const isDenied = cause instanceof Deno.errors.PermissionDenied ||
      isErrno(cause, "EACCES", "EPERM");
    if (isRoot() || !isDenied) throw cause;
    throw new Error(`Only root may ${what}. Run this command as root, for example with sudo`, {
      cause,
    });
  }
}

/** The time since the boot, in steps of 10 ms. Setting the clock does not change it. */
export function uptimeMs(): number {
  return parseFloat(readSmallFile("/proc/uptime")) * 1000;
}
