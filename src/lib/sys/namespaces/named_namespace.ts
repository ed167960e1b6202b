import type { NamespaceIdentity } from "../../../model/mod.ts";
import {
  EEXIST,
  LOCK_EX,
  MNT_DETACH,
  MS_BIND,
  MS_REC,
  MS_SHARED,
  O_CREAT,
  O_RDONLY,
} from "../constants.ts";
import { closeDescriptor, openDescriptor } from "../descriptor.ts";
import { check, checkUninterrupted, isErrno, SyscallError } from "../errors.ts";
import { cString, libc } from "../libc.ts";
import { mount } from "./mount.ts";
import { createNamespace, type NetworkNamespace } from "./namespace.ts";

/** Directory of named namespaces. It is iproute2's, so that `ip netns` shows ours too. */
const DIRECTORY = "/run/netns";

/**
 * The path of a named namespace, whether it exists or not.
 *
 * @throws {TypeError} when `name` is not a file name
 */
export function namedNamespacePath(name: string): string {
  if (name === "" || name === "." || name === ".." || /[/\0]/.test(name)) {
    throw new TypeError(`Cannot name a namespace ${JSON.stringify(name)}: it is not a file name`);
  }
  return `${DIRECTORY}/${name}`;
}

/**
 * Makes a named network namespace, as `ip netns add` does, and opens it. It exists as long as its name.
 *
 * The name comes last, by a single mount. So a process that is killed at any moment leaves either no namespace
 * or a prepared one. It may leave an empty file, which the next call with this name reuses.
 *
 * @param prepare gets the namespace before other programs can see it; when it throws, no namespace is left
 * @throws {SyscallError} `EEXIST` when there is a namespace of this name, or a file that is not empty
 */
export function createNamedNamespace(
  name: string,
  prepare: (namespace: NetworkNamespace) => void = () => {},
): NetworkNamespace {
  const path = namedNamespacePath(name);
  shareDirectory();
  refuseIfTaken(path);
  const namespace = createNamespace();
  try {
    prepare(namespace);
    refuseIfTaken(path);
    closeDescriptor(openDescriptor(path, O_RDONLY | O_CREAT));
    mount(`/proc/thread-self/fd/${namespace.fd}`, path, MS_BIND);
    return namespace;
  } catch (error) {
    namespace.close();
    throw error;
  }
}

/** An empty file without a mount is a leftover of a killed process, or of `umount`, and may be reused. */
function refuseIfTaken(path: string): void {
  let found: Deno.FileInfo;
  try {
    found = Deno.lstatSync(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return;
    throw error;
  }
  // A namespace is also a file of size 0, but on nsfs, so on a different device than its directory.
  const isLeftover = found.isFile && found.size === 0 &&
    found.dev === Deno.lstatSync(DIRECTORY).dev;
  if (!isLeftover) throw new SyscallError("open", EEXIST, path);
}

/**
 * Removes the name; does nothing when there is none. The kernel deletes the namespace itself some milliseconds
 * after the last process has left it and the last descriptor is closed.
 *
 * @throws {SyscallError}
 */
export function deleteNamedNamespace(name: string): void {
  const path = namedNamespacePath(name);
  const pathBytes = cString(path);
  try {
    // Two programs that shared the directory at the same time leave mounts on top of each other.
    // So unmount until none is left, which the kernel reports with EINVAL.
    for (;;) check(libc.umount2(pathBytes, MNT_DETACH), "umount2", path);
  } catch (error) {
    if (!isErrno(error, "EINVAL", "ENOENT")) throw error;
  }
  try {
    check(libc.unlink(pathBytes), "unlink", path);
  } catch (error) {
    if (!isErrno(error, "ENOENT")) throw error;
  }
}

/**
 * Identity of the namespace with this name, by one system call; null when there is no such name. For a file that is
 * not a namespace, it returns an identity that no namespace has.
 */
export function identifyNamedNamespace(name: string): NamespaceIdentity | null {
  try {
    const { dev, ino } = Deno.statSync(namedNamespacePath(name));
    return { device: dev, inode: ino ?? 0 };
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

/** The names of the named namespaces, sorted, without leftover files. Each wanted name costs a system call. */
export function listNamedNamespaces(isWanted: (name: string) => boolean = () => true): string[] {
  // All namespaces, and only they, are on one file system.
  const { dev } = Deno.statSync("/proc/self/ns/net");
  const names: string[] = [];
  try {
    for (const { name } of Deno.readDirSync(DIRECTORY)) {
      if (isWanted(name) && identifyNamedNamespace(name)?.device === dev) names.push(name);
    }
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  return names.sort();
}

/**
 * Makes the directory a shared mount, so that deleting a name here removes it in every mount namespace at
 * once. A mount namespace that kept a copy of the mount would keep the network namespace alive.
 */
function shareDirectory(): void {
  Deno.mkdirSync(DIRECTORY, { recursive: true, mode: 0o755 });
  if (tryShare()) return;
  const directory = openDescriptor(DIRECTORY, O_RDONLY);
  try {
    // iproute2 takes the same lock. Without it, two programs could each mount the directory over
    // itself at the same time, and one would hide the other's namespaces.
    checkUninterrupted(() => libc.flock(directory, LOCK_EX), "flock", DIRECTORY);
    if (tryShare()) return;
    mount(DIRECTORY, DIRECTORY, MS_BIND | MS_REC);
    mount("", DIRECTORY, MS_SHARED | MS_REC);
  } finally {
    closeDescriptor(directory);
  }
}

/** False when the directory is not a mount point yet. */
function tryShare(): boolean {
  try {
    mount("", DIRECTORY, MS_SHARED | MS_REC);
    return true;
  } catch (error) {
    if (isErrno(error, "EINVAL")) return false;
    throw error;
  }
}
