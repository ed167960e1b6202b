/**
 * With `docker.socket`, systemd shares dockerd's listening socket, and starts dockerd for any connection that is queued there.
 * A queued connection cannot be withdrawn. So the agent makes none that dockerd might leave unaccepted:
 *
 * - dockerd closes its copy of the socket when it begins to shut down, but keeps its PID file until it exits.
 * - It has the socket from its start, but accepts only once it has started all containers. If it is stopped before, it never does.
 */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { type Clock, pause } from "../../../base/mod.ts";
import { unlessAborted } from "../../mod.ts";

/** A stream socket in `/proc/net/unix`, with its flags, state, inode and path. See proc_net(5). */
const STREAM_SOCKET = / (\w{8}) 0001 (\w\w) +(\d+) (?:\/var)?(\/.*)$/gm;
const LISTENING_FLAGS = "00010000";
/** The state of a connection that nobody has accepted yet. */
const QUEUED_STATE = "02";

/** Minimum and maximum pause between two questions to systemd while dockerd starts. It grows with the time that has passed. */
const [MIN_PAUSE_MS, MAX_PAUSE_MS] = [100, 2_000];
/** How long `systemctl` may take. */
const SYSTEMCTL_MS = 5_000;

const NOT_RUNNING = "dockerd is not running";

/** What a {@linkcode SocketActivation} works with. */
export interface SocketActivationOptions {
  /** The path of the socket below `/run`. */
  readonly socket: string;
  readonly pidFile: string;
  /** By default `/proc`. */
  readonly proc?: string;
  /** Resolves with the `SubState` of the daemon's service, such as `start`; empty if it is unknown. */
  readonly subState: () => Promise<string>;
  readonly clock: Pick<Clock, "schedule" | "monotonicMs">;
}

/** An open file of a process: its link in `/proc`, and where that leads. */
interface Descriptor {
  readonly link: string;
  readonly target: string;
}

/** Tells whether a connection would start a daemon. */
export class SocketActivation {
  readonly #options: Required<SocketActivationOptions>;
  /** Where the daemon last had its listener. While it is still there, a check costs one system call. */
  #held: Descriptor | null = null;
  /** The same, once that daemon is known to accept connections. */
  #accepting: Descriptor | null = null;
  /** The wait for a daemon that is starting, which all callers share. */
  #start: Promise<"safe" | "stopping"> | null = null;

  constructor(options: SocketActivationOptions) {
    this.#options = { proc: "/proc", ...options };
  }

  /**
   * Resolves when a connection would not start the daemon, even if that were stopped now.
   *
   * @throws if the daemon is stopping or has stopped, and with the signal's reason
   */
  async untilSafe(signal: AbortSignal): Promise<void> {
    if (!this.isArmed() && this.#mustWait()) {
      this.#start ??= this.#awaitStart().finally(() => this.#start = null);
      if (await unlessAborted(this.#start, signal) === "stopping") throw new Error(NOT_RUNNING);
    }
    if (this.isArmed()) throw new Error(NOT_RUNNING);
  }

  /** Whether systemd listens on the socket, and the daemon does not. False if that cannot be found out. */
  isArmed(): boolean {
    if (this.#held !== null && targetOf(this.#held.link) === this.#held.target) return false;
    this.#held = null;
    try {
      const listeners = this.#listeners();
      if (listeners.length === 0) return false;
      const pid = unlessMissing(() => Number.parseInt(readFileSync(this.#options.pidFile, "utf8")));
      this.#held = pid === null ? null : this.#find(pid, listeners);
      return this.#held === null && this.#find(1, listeners) !== null;
    } catch {
      // A security module may hide other processes. Docker must work there, too.
      return false;
    }
  }

  /** Whether the daemon may still be starting. Behind another client's connection, ours changes nothing. */
  #mustWait(): boolean {
    if (this.#held === null || this.#held === this.#accepting) return false;
    try {
      if (this.#find(1, [this.#held.target]) !== null) {
        return !this.#sockets().some(({ state }) => state === QUEUED_STATE);
      }
    } catch {
      // As in `isArmed`.
    }
    this.#accepting = this.#held;
    return false;
  }

  async #awaitStart(): Promise<"safe" | "stopping"> {
    const { clock, subState } = this.#options;
    const beganMs = clock.monotonicMs();
    do {
      const [held, state] = [this.#held, await subState()];
      if (/^(stop|final)/.test(state)) return "stopping";
      if (state !== "start") this.#accepting = held;
      else {
        const pauseMs = Math.max(MIN_PAUSE_MS, (clock.monotonicMs() - beganMs) / 10);
        await pause(clock, Math.min(MAX_PAUSE_MS, pauseMs));
      }
    } while (!this.isArmed() && this.#mustWait());
    return "safe";
  }

  #sockets(): readonly Readonly<Record<"flags" | "state" | "inode", string | undefined>>[] {
    const table = readFileSync(`${this.#options.proc}/net/unix`, "utf8");
    return [...table.matchAll(STREAM_SOCKET)].filter(([, , , , path]) =>
      path === this.#options.socket
    )
      .map(([, flags, state, inode]) => ({ flags, state, inode }));
  }

  /** There are several if the daemon has replaced systemd's socket with its own. */
  #listeners(): readonly string[] {
    return this.#sockets().filter(({ flags }) => flags === LISTENING_FLAGS)
      .map(({ inode }) => `socket:[${inode}]`);
  }

  #find(pid: number, targets: readonly string[]): Descriptor | null {
    const directory = `${this.#options.proc}/${pid}/fd`;
    for (const name of unlessMissing(() => readdirSync(directory)) ?? []) {
      const link = `${directory}/${name}`;
      const target = unlessMissing(() => readlinkSync(link));
      if (target !== null && targets.includes(target)) return { link, target };
    }
    return null;
  }
}

/** Asks systemd for the `SubState` of a unit. Resolves with an empty text if it does not answer. */
export async function subStateOf(unit: string): Promise<string> {
  try {
    const { stdout } = await new Deno.Command("systemctl", {
      args: ["show", "--property=SubState", "--value", unit],
      stdin: "null",
      // This program may have been started with an empty PATH.
      env: { PATH: "/usr/bin:/bin" },
      signal: AbortSignal.timeout(SYSTEMCTL_MS),
    }).output();
    return new TextDecoder().decode(stdout).trim();
  } catch {
    return "";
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
