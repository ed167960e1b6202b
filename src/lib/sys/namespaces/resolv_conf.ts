/**
 * An `/etc/resolv.conf` for a command that shares the host's files. The command gets mounts of its own, and one of them covers
 * the file, or its target if it is a link. That mount is lost when the host renames a new file over the old one, as DHCP clients do,
 * or changes the link. {@linkcode restoreResolvConfs} mounts it again. For that, the text stays in a directory that only the
 * command's mounts have.
 */
import { encodeUtf8 } from "../../../base/mod.ts";
import {
  CLONE_FS,
  CLONE_NEWNS,
  MS_BIND,
  MS_NODEV,
  MS_NOEXEC,
  MS_NOSUID,
  MS_REC,
  MS_SLAVE,
  O_PATH,
  O_RDONLY,
} from "../constants.ts";
import { closeDescriptor, openDescriptor, readLink, readSmallFile } from "../descriptor.ts";
import { check, isErrno } from "../errors.ts";
import { libc } from "../libc.ts";
import { mount } from "./mount.ts";
import { endProcess } from "./namespace.ts";

/** The host's own file. */
export const RESOLV_CONF = "/etc/resolv.conf";
/** In the agent's run directory. For the host it is empty; each command sees its own file there. */
export const RESOLV_CONF_DIRECTORY = "resolv";
/** The C library asks services of the host by sockets in these directories, before it reads the file. */
const HOST_SERVICES = ["/run/systemd/resolve", "/run/nscd"];
/** The files of systemd-resolved to which the host may link its own at any time. */
const RESOLVED_FILES = ["stub-resolv.conf", "resolv.conf"].map((name) =>
  `/run/systemd/resolve/${name}`
);

/**
 * Gives this process mounts of its own, with this text as `/etc/resolv.conf`. It cannot be undone. Mounts that the
 * host makes later appear here too.
 *
 * @param runDir the agent's directory for files that do not survive a reboot
 * @throws {SyscallError} `ENOENT` of `open` when the host has no `/etc/resolv.conf`
 */
export function useResolvConf(text: string, runDir: string): void {
  const directory = ownDirectory(runDir);
  const path = resolvePath(RESOLV_CONF);
  Deno.mkdirSync(directory, { recursive: true });
  check(libc.unshare(CLONE_NEWNS), "unshare");
  mount("none", "/", MS_REC | MS_SLAVE);
  const covered = [...HOST_SERVICES.filter(isDirectory), directory];
  covered.forEach(coverDirectory);
  const file = `${directory}/resolv.conf`;
  for (const one of new Set([file, path, ...RESOLVED_FILES])) {
    const isOwn = covered.some((parent) => one.startsWith(`${parent}/`));
    if (isOwn) Deno.writeFileSync(one, encodeUtf8(text), { mode: 0o644 });
  }
  mount(file, path, MS_BIND);
}

/**
 * Restores the mounts of {@linkcode useResolvConf} that the host has removed by replacing its own file. Those that
 * are still there stay.
 *
 * @throws {SyscallError}
 */
export function restoreResolvConfs(runDir: string): void {
  const directory = ownDirectory(runDir);
  const failures: unknown[] = [];
  for (const pid of processesWithMount(directory)) {
    try {
      inMountsOf(pid, () => {
        const file = `${directory}/resolv.conf`;
        if (identifyFile(file) === identifyResolvConf()) return;
        mount(file, resolvePath(RESOLV_CONF), MS_BIND);
      });
    } catch (error) {
      failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
}

/** Changes when the file is replaced; null when there is none. */
export function identifyResolvConf(): string | null {
  return identifyFile(RESOLV_CONF);
}

/** One process for each set of mounts that has one at this path. */
function processesWithMount(path: string): readonly number[] {
  const users = readLink("/proc/self/ns/user");
  const seen = new Set([readLink("/proc/self/ns/mnt")]);
  const found: number[] = [];
  for (const { name: pid } of Deno.readDirSync("/proc")) {
    if (!/^[0-9]+$/.test(pid)) continue;
    try {
      const mounts = readLink(`/proc/${pid}/ns/mnt`);
      if (seen.has(mounts)) continue;
      seen.add(mounts);
      // Plain users can have mounts of their own too, on which a look at a file could take for ever.
      if (readLink(`/proc/${pid}/ns/user`) !== users) continue;
      if (readSmallFile(`/proc/${pid}/mountinfo`).includes(` ${path} `)) found.push(Number(pid));
    } catch (error) {
      // The process has ended.
      if (!isErrno(error, "ENOENT", "ESRCH", "EINVAL")) throw error;
    }
  }
  return found;
}

/** Without links, as the kernel lists mounts. */
function ownDirectory(runDir: string): string {
  return `${Deno.realPathSync(runDir)}/${RESOLV_CONF_DIRECTORY}`;
}

/** The path of a file without symbolic links. @throws {SyscallError} */
function resolvePath(path: string): string {
  const handle = openDescriptor(path, O_PATH);
  try {
    return readLink(`/proc/thread-self/fd/${handle}`);
  } finally {
    closeDescriptor(handle);
  }
}

/** Other users must not be able to add files to it. */
function coverDirectory(path: string): void {
  mount("tmpfs", path, MS_NOSUID | MS_NODEV | MS_NOEXEC, "tmpfs");
  Deno.chmodSync(path, 0o755);
}

function isDirectory(path: string): boolean {
  try {
    return Deno.statSync(path).isDirectory;
  } catch {
    return false;
  }
}

function identifyFile(path: string): string | null {
  try {
    const { dev, ino } = Deno.statSync(path);
    return `${dev} ${ino}`;
  } catch {
    return null;
  }
}

/** Runs a synchronous action with the mounts of a process, and returns to its own. */
function inMountsOf(pid: number, action: () => void): void {
  const there = openDescriptor(`/proc/${pid}/ns/mnt`, O_RDONLY);
  const home = openDescriptor("/proc/thread-self/ns/mnt", O_RDONLY);
  const directory = Deno.cwd();
  try {
    // The kernel refuses a thread that shares its root directory with others.
    check(libc.unshare(CLONE_FS), "unshare");
    check(libc.setns(there, CLONE_NEWNS), "setns", `mounts of process ${pid}`);
    try {
      action();
    } finally {
      try {
        check(libc.setns(home, CLONE_NEWNS), "setns", "own mounts");
        Deno.chdir(directory);
      } catch (error) {
        endProcess("mount namespace", error);
      }
    }
  } finally {
    closeDescriptor(there);
    closeDescriptor(home);
  }
}
