/**
 * With `docker.socket`, systemd shares dockerd's listening socket. dockerd closes its copy when it begins to shut down, but keeps
 * its PID file until it exits. A connection made in between stays queued, and systemd starts dockerd again to serve it.
 */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/** A listening stream socket in `/proc/net/unix`, with its inode and its path. See proc_net(5). */
const LISTENER = / 00010000 0001 01 +(\d+) (?:\/var)?(\/.*)$/gm;

/** Where to look. */
export interface DaemonPaths {
  /** The path of the socket below `/run`. */
  readonly socket: string;
  readonly pidFile: string;
  /** By default `/proc`. */
  readonly proc?: string;
}

/** An open file of a process: its link in `/proc`, and where that leads. */
interface Descriptor {
  readonly link: string;
  readonly target: string;
}

/** Tells whether a connection would start a daemon. */
export class SocketActivation {
  readonly #paths: Required<DaemonPaths>;
  /** Where the daemon last had its listener. While it is still there, a check costs one system call. */
  #held: Descriptor | null = null;

  constructor(paths: DaemonPaths) {
    this.#paths = { proc: "/proc", ...paths };
  }

  /** Whether systemd listens on the socket, and the daemon does not. False if that cannot be found out. */
  isArmed(): boolean {
    if (this.#held !== null && targetOf(this.#held.link) === this.#held.target) return false;
    try {
      const listeners = this.#listeners();
      if (listeners.length === 0) return false;
      const pid = unlessMissing(() => Number.parseInt(readFileSync(this.#paths.pidFile, "utf8")));
      this.#held = pid === null ? null : this.#find(pid, listeners);
      return this.#held === null && this.#find(1, listeners) !== null;
    } catch {
      // A security module may hide other processes. Docker must work there, too.
      return false;
    }
  }

  /** There are several if the daemon has replaced systemd's socket with its own. */
  #listeners(): readonly string[] {
    const table = readFileSync(`${this.#paths.proc}/net/unix`, "utf8");
    return [...table.matchAll(LISTENER)].filter(([, , path]) => path === this.#paths.socket)
      .map(([, inode]) => `socket:[${inode}]`);
  }

  #find(pid: number, targets: readonly string[]): Descriptor | null {
    const directory = `${this.#paths.proc}/${pid}/fd`;
    for (const name of unlessMissing(() => readdirSync(directory)) ?? []) {
      const link = `${directory}/${name}`;
      const target = unlessMissing(() => readlinkSync(link));
      if (target !== null && targets.includes(target)) return { link, target };
    }
    return null;
  }
}

function targetOf(link: string): string | null {
  try {
    return readlinkSync(link);
  } catch {
    return null;
  }
}

/** Null if the file, or the process that it belongs to, is gone. */
function unlessMissing<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    const isGone = error instanceof Error && "code" in error &&
      (error.code === "ENOENT" || error.code === "ESRCH");
    if (isGone) return null;
    throw error;
  }
}
