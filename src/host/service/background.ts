import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { resolve as absolute } from "node:path";
import process from "node:process";
import { Readable } from "node:stream";
import type { Directories } from "../../model/mod.ts";
import { pathsOf } from "../files/mod.ts";
import { readyDeadlineMs } from "./ready_deadline.ts";

/** Descriptor on which the child reports that it is ready, or why it has failed. */
export const READY_FD = 3;
/** Options with which the child waits for the word to begin, and reports on that descriptor. */
export const WAITING_OPTIONS: readonly string[] = [
  "--ready-fd",
  `${READY_FD}`,
  "--begin-on",
  "stdin",
];

/** The agent in the background did not become ready. */
export class StartError extends Error {
  /** `StartError`. */
  override name = "StartError";
}

/** `agent run` as a separate process, which outlives this one and its terminal. */
export class BackgroundAgent {
  readonly #child: ChildProcess;
  readonly #logPath: string;
  readonly #ended: Promise<void>;
  /** What it says on {@linkcode READY_FD}; null when it ends without a word. */
  readonly #said: Promise<string | null>;

  private constructor(child: ChildProcess, logPath: string) {
    this.#child = child;
    // Read from the start: when the process has ended, its pipe can no longer be read.
    this.#said = firstWords(child);
    this.#logPath = logPath;
    this.#ended = new Promise((resolve) => {
      child.once("exit", () => resolve());
      child.once("error", () => resolve());
    });
  }

  /**
   * Starts the process, which loads its code and then waits. It changes nothing before {@linkcode begin}, and
   * ends by itself when this process ends.
   */
  static load(directories: Directories): BackgroundAgent {
    const { log } = pathsOf(directories);
    const logFd = openSync(log, "a", 0o600);
    const [program, ...args] = ownCommand();
    args.push(...runArguments(directories), ...WAITING_OPTIONS);
    const child = spawn(program, args, { detached: true, stdio: ["pipe", logFd, logFd, "pipe"] });
    closeSync(logFd);
    return new BackgroundAgent(child, log);
  }

  /**
   * Makes the process run the membership that is in its directories now. Resolves when it is ready.
   *
   * @throws {StartError} when it does not become ready; then it no longer runs
   */
  async begin(): Promise<void> {
    if (await this.resume() === "waits") {
      throw await this.#failure("The agent was not ready in time");
    }
  }

  /** Like {@linkcode begin}, but an agent that is not ready in time goes on. */
  async resume(): Promise<"ready" | "waits"> {
    const { stdin, stdio } = this.#child;
    // If the process has already ended, `#said` reports that.
    stdin?.on("error", () => {});
    stdin?.end("begin\n");
    const said = await withDeadline(this.#said);
    if (said !== "ready" && said !== "waits") {
      throw await this.#failure(said ?? "The agent exited before it was ready");
    }
    stdio[READY_FD]?.destroy();
    this.#child.unref();
    return said;
  }

  async #failure(reason: string): Promise<StartError> {
    this.#child.ref();
    await this.dismiss();
    return new StartError(`${reason}. See ${this.#logPath} for details`);
  }

  /** Kills the process; resolves when it has ended. */
  async dismiss(): Promise<void> {
    const { pid, exitCode, signalCode } = this.#child;
    // Kill the whole process group: the process begins as a shell, which may have a child at that moment.
    if (pid !== undefined && exitCode === null && signalCode === null) killGroup(pid);
    await this.#ended;
  }
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, "SIGKILL");
  } catch {
    // The group has already ended.
  }
}

/** The arguments that run the agent of these directories. */
export function runArguments({ stateDir, runDir }: Directories): readonly string[] {
  return ["run", "--state-dir", stateDir, "--run-dir", runDir];
}

/** Command line that starts this program again, by an absolute path. */
export function ownCommand(): [string, ...string[]] {
  // Both forms of the built program set it: see scripts/packing.
  const executable = Deno.env.get("AGENT_EXECUTABLE");
  // Keep a symbolic link as it is: an administrator may change its target to install a different version.
  if (executable !== undefined) return [absolute(executable)];
  return [Deno.execPath(), "run", "--allow-all", Deno.mainModule];
}

function firstWords(child: ChildProcess): Promise<string | null> {
  const pipe = child.stdio[READY_FD];
  if (!(pipe instanceof Readable)) throw new TypeError("the child has a pipe to speak on");
  return new Promise((resolve) => {
    const settle = (said: string | null) => {
      pipe.destroy();
      resolve(said);
    };
    pipe.once("data", (bytes: Uint8Array) => settle(new TextDecoder().decode(bytes).trim()));
    pipe.once("end", () => settle(null));
    child.once("error", (error) => settle(error.message));
  });
}

function withDeadline(said: Promise<string | null>): Promise<string | null> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve("waits"), readyDeadlineMs());
    void said.then((line) => {
      clearTimeout(timer);
      resolve(line);
    });
  });
}
