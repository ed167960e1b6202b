import { spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { pause } from "../../base/mod.ts";
import { identifyProcess, lockFile, systemClock } from "../../lib/sys/mod.ts";
import type { Directories } from "../../model/mod.ts";
import { isThere, logsTo, pathsOf, readIfThere } from "../files/mod.ts";
import { ownCommand, runArguments, StartError, WAITING_OPTIONS } from "./background.ts";

/** How long an agent may take to stop, or to open its socket. */
const DEADLINE_MS = 30_000;
const LOOK_AGAIN_MS = 20;

/** The process of an agent that runs, but not as the agent's own service. */
export class RunningAgent {
  /** Its process. */
  readonly pid: number;
  readonly #directories: Directories;

  private constructor(pid: number, directories: Directories) {
    this.pid = pid;
    this.#directories = directories;
  }

  /** Null when no agent has these directories. */
  static find(directories: Directories): RunningAgent | null {
    const { lock } = pathsOf(directories);
    if (!isThere(lock)) return null;
    const answer = lockFile(lock);
    if (answer.kind === "locked") answer.lock.release();
    else if (answer.holderPid !== null) return new RunningAgent(answer.holderPid, directories);
    return null;
  }

  /** Whether this program has started it in the background. Otherwise a person or a supervisor looks after it. */
  isInBackground(): boolean {
    const line = readIfThere(`/proc/${this.pid}/cmdline`) ?? "";
    const args = runArguments(this.#directories);
    const hasArguments = [args, [...args, ...WAITING_OPTIONS]].some((words) =>
      line.endsWith(`\0${words.join("\0")}\0`)
    );
    const link = (pid: number, name: string) => Deno.readLinkSync(`/proc/${pid}/${name}`);
    return hasArguments &&
      logsTo(this.pid, pathsOf(this.#directories).log) &&
      ["ns/net", "ns/mnt"].every((name) => link(this.pid, name) === link(Deno.pid, name));
  }

  /**
   * Replaces it with this program. It does not wait until the agent is ready: that may need managers that are away,
   * or a person who unlocks it.
   *
   * @throws {StartError} when the old agent does not end, or the new one does not open its socket
   */
  async restart(): Promise<void> {
    Deno.kill(this.pid, "SIGTERM");
    if (!await until(() => identifyProcess(this.pid) === null)) {
      throw new StartError(`The agent (process ${this.pid}) did not stop`);
    }
    const { log, socket } = pathsOf(this.#directories);
    const logFd = openSync(log, "a", 0o600);
    const [program, ...args] = ownCommand();
    const child = spawn(program, [...args, ...runArguments(this.#directories)], {
      cwd: "/",
      detached: true,
      stdio: ["ignore", logFd, logFd],
    });
    closeSync(logFd);
    child.unref();
    const hasEnded = () => child.exitCode !== null || child.signalCode !== null;
    if (await until(async () => hasEnded() || await accepts(socket)) && !hasEnded()) return;
    throw new StartError(`The agent did not restart. See ${log} for details`);
  }
}

/** Resolves with false when the deadline comes first. */
async function until(holds: () => boolean | Promise<boolean>): Promise<boolean> {
  const endMs = systemClock.monotonicMs() + DEADLINE_MS;
  while (!await holds()) {
    if (systemClock.monotonicMs() > endMs) return false;
    await pause(systemClock, LOOK_AGAIN_MS);
  }
  return true;
}

async function accepts(path: string): Promise<boolean> {
  const connection = await Deno.connect({ transport: "unix", path }).catch(() => null);
  connection?.close();
  return connection !== null;
}
