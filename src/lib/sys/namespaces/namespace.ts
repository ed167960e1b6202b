import { decodeUtf8, encodeUtf8 } from "../../../base/mod.ts";
import type { NamespaceIdentity } from "../../../model/mod.ts";
import {
  CLONE_NEWNET,
  EINVAL,
  ESRCH,
  NS_GET_NSTYPE,
  NSFS_MAGIC,
  O_PATH,
  O_RDONLY,
  O_WRONLY,
} from "../constants.ts";
import { closeDescriptor, openDescriptor, readDescriptor, writeDescriptor } from "../descriptor.ts";
import { check, isErrno, SyscallError } from "../errors.ts";
import { libc, pinnedBytes } from "../libc.ts";

/** Whether both are the same namespace. The kernel reuses an inode after a namespace has ended. */
export function sameNamespace(left: NamespaceIdentity, right: NamespaceIdentity): boolean {
  return left.device === right.device && left.inode === right.inode;
}

/** An open network namespace. The kernel keeps it alive until this is closed. */
export class NetworkNamespace implements Disposable {
  /** For netlink attributes such as `IFLA_NET_NS_FD`. */
  readonly fd: number;
  /** Which namespace it is. */
  readonly identity: NamespaceIdentity;
  #open = true;

  /** Takes over `fd`, which must refer to a network namespace. */
  constructor(fd: number) {
    this.fd = fd;
    const { dev, ino } = Deno.statSync(`/proc/self/fd/${fd}`);
    // Deno leaves the inode out on Windows only.
    this.identity = { device: dev, inode: ino ?? 0 };
  }

  /** Closing it again does nothing, because the number may belong to a different descriptor by then. */
  close(): void {
    if (!this.#open) return;
    this.#open = false;
    closeDescriptor(this.fd);
  }

  /** For `using`. */
  [Symbol.dispose](): void {
    this.close();
  }
}

/** The namespace that this thread is in. */
export function openCurrentNamespace(): NetworkNamespace {
  return new NetworkNamespace(openOwn());
}

function openOwn(): number {
  // Not /proc/self: that is always the process's first thread.
  return openDescriptor("/proc/thread-self/ns/net", O_RDONLY);
}

/**
 * The namespace at a path, such as `/run/netns/web` or `/proc/4711/ns/net`. Other files are refused before
 * they are opened: opening a device or a pipe could have an effect, or block.
 *
 * @throws {SyscallError} `ENOENT` and the like; `EINVAL` when it is not a network namespace
 */
export function openNamespace(path: string): NetworkNamespace {
  const handle = openDescriptor(path, O_PATH);
  try {
    const statfs = pinnedBytes(256);
    check(libc.fstatfs(handle, statfs), "fstatfs", path);
    // struct statfs: f_type is its first word, 8 bytes on 64-bit machines.
    const isNamespace = new DataView(statfs.buffer).getBigInt64(0, true) === BigInt(NSFS_MAGIC);
    if (!isNamespace) throw notANamespace(path);
    const fd = openDescriptor(`/proc/self/fd/${handle}`, O_RDONLY);
    if (libc.ioctl(fd, BigInt(NS_GET_NSTYPE)) !== CLONE_NEWNET) {
      closeDescriptor(fd);
      throw notANamespace(path);
    }
    return new NetworkNamespace(fd);
  } finally {
    closeDescriptor(handle);
  }
}

function notANamespace(path: string): SyscallError {
  return new SyscallError("setns", EINVAL, `${path}, which is not a network namespace,`);
}

/**
 * The namespace of a process (of its first thread).
 *
 * @throws {SyscallError} `ESRCH` when there is no such process
 */
export function openNamespaceOfPid(pid: number): NetworkNamespace {
  try {
    return openNamespace(`/proc/${pid}/ns/net`);
  } catch (error) {
    if (isErrno(error, "ENOENT")) throw new SyscallError("open", ESRCH, `/proc/${pid}/ns/net`);
    throw error;
  }
}

/**
 * Runs `action` in a namespace and returns to the former one, also when it throws. No other code of this program
 * runs in between, so `action` must be synchronous. It must not make the runtime start a thread (no
 * `Deno.Command`, `Deno.connect`, `Deno.listen`, `Worker`): a thread that starts inside stays there.
 * System calls by this module, and Deno's synchronous file functions, are fine.
 *
 * When the return fails, the process ends, because everything it did from then on would be done in the wrong
 * network.
 *
 * @throws {SyscallError} when the namespace cannot be entered
 */
export function inNamespace<T>(namespace: NetworkNamespace, action: () => T): T {
  return andReturn(() => enterNamespace(namespace.fd), action);
}

/** Makes a namespace without a name. It ends when it and its sockets are closed. @throws {SyscallError} */
export function createNamespace(): NetworkNamespace {
  return inNewNamespace(openCurrentNamespace);
}

/** Like {@linkcode inNamespace}, in a new namespace. */
export function inNewNamespace<T>(action: () => T): T {
  return andReturn(() => check(libc.unshare(CLONE_NEWNET), "unshare"), action);
}

function andReturn<T>(enter: () => void, action: () => T): T {
  const home = openOwn();
  try {
    enter();
    let result: T;
    try {
      result = action();
    } finally {
      try {
        enterNamespace(home);
      } catch (error) {
        endProcess("network namespace", error);
      }
    }
    if (result instanceof Promise) {
      throw new TypeError("Cannot run an asynchronous function in a namespace: it has left it");
    }
    return result;
  } finally {
    closeDescriptor(home);
  }
}

function enterNamespace(fd: number): void {
  check(libc.setns(fd, CLONE_NEWNET), "setns", `network namespace ${fd}`);
}

/** `EX_SOFTWARE` of sysexits.h. */
const EXIT_SOFTWARE = 70;

/** Ends the process, because this thread cannot leave a namespace: all that it did would be done in there. */
export function endProcess(namespace: string, error: unknown): never {
  try {
    const message = `Cannot return to the host's ${namespace}: ${error}; exiting immediately\n`;
    Deno.stderr.writeSync(encodeUtf8(message));
  } finally {
    // Not Deno.exit: its handlers would still run, in the wrong network.
    libc._exit(EXIT_SOFTWARE);
  }
  throw error;
}

/** Maximum length of a setting that is read; all are shorter. */
const SYSCTL_BYTES = 4096;

/**
 * Reads `/proc/sys/<name>` in a namespace, for several names at once: entering and leaving a namespace takes as
 * long as reading two settings.
 *
 * @param names with slashes, because a device's name may have dots: `net/ipv4/conf/eth0.1/forwarding`
 * @returns by name; settings that the kernel does not have are left out
 * @throws {SyscallError}
 */
export function readSysctls(
  namespace: NetworkNamespace,
  names: readonly string[],
): ReadonlyMap<string, string> {
  const paths = names.map((name) => [name, sysctlPath(name)] as const);
  // /proc/sys/net shows the namespace of the thread that opens it. So open it inside, on this
  // thread.
  return inNamespace(namespace, () => {
    const values = new Map<string, string>();
    for (const [name, path] of paths) {
      const value = readSetting(path);
      if (value !== null) values.set(name, value);
    }
    return values;
  });
}

function readSetting(path: string): string | null {
  let fd: number;
  try {
    fd = openDescriptor(path, O_RDONLY);
  } catch (error) {
    if (isErrno(error, "ENOENT")) return null;
    throw error;
  }
  try {
    return decodeUtf8(readDescriptor(fd, SYSCTL_BYTES, path)).trimEnd();
  } finally {
    closeDescriptor(fd);
  }
}

/** Sets `/proc/sys/<name>` in a namespace; see {@linkcode readSysctls}. @throws {SyscallError} */
export function writeSysctl(namespace: NetworkNamespace, name: string, value: string): void {
  const path = sysctlPath(name);
  inNamespace(namespace, () => {
    const fd = openDescriptor(path, O_WRONLY);
    try {
      writeDescriptor(fd, encodeUtf8(value), path);
    } finally {
      closeDescriptor(fd);
    }
  });
}

function sysctlPath(name: string): string {
  if (!name.startsWith("net/") || /\/(\.\.)?(\/|$)/.test(name)) {
    throw new TypeError(
      `Cannot use sysctl ${
        JSON.stringify(name)
      }: it is not a path below net/, as net/ipv4/ip_forward`,
    );
  }
  return `/proc/sys/${name}`;
}
