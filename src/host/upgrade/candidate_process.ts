import { basename, dirname } from "node:path";
import { messageOf, pause } from "../../base/mod.ts";
import { oomKillCount, preferForOomKill, systemClock, writeToStderr } from "../../lib/sys/mod.ts";
import { OWN_LEVEL } from "../../protocol/mod.ts";
import { withLastLines } from "./last_lines.ts";
import { TRIAL_VARIABLE } from "./trial.ts";

/** How long a program may take to stop. systemd waits 20 s for the judge. */
const STOP_MS = 10_000;
/** Maximum length of the output that is kept. */
const TAIL_CHARACTERS = 32_768;
/** How long to wait for the rest of the output. A process that left the group may keep the pipe open. */
const DRAIN_MS = 2_000;

/** How a new program has ended. */
export interface CandidateExit {
  readonly code: number;
  /** In words, with its last lines. */
  readonly reason: string;
  /** Whether the kernel killed it for lack of memory. */
  readonly isOutOfMemory: boolean;
}

/** A new program, with the arguments of this one. It loads itself, and changes nothing before {@linkcode CandidateProcess.begin}. */
export class CandidateProcess {
  readonly pid: number;
  readonly ended: Promise<CandidateExit>;
  readonly #child: Deno.ChildProcess;
  #tail = "";

  constructor(path: string, rolloutId: string, oomKills: () => number = oomKillCount) {
    const killsBefore = oomKills();
    this.#child = new Deno.Command(path, {
      args: [...Deno.args, "--begin-on", "stdin"],
      env: {
        [TRIAL_VARIABLE]: `${OWN_LEVEL} ${rolloutId}`,
        // The stub of the new program does not clean this runtime away.
        AGENT_KEPT_RUNTIME: basename(dirname(Deno.execPath())),
      },
      stdin: "piped",
      stderr: "piped",
      detached: true,
    }).spawn();
    this.pid = this.#child.pid;
    // If it leaks memory, the kernel should kill neither a workload nor the judge.
    preferForOomKill(this.pid);
    const drained = new AbortController();
    void this.#forwardOutput().catch(() => {}).then(() => drained.abort());
    this.ended = this.#child.status.then(async ({ code, signal }) => {
      signalGroup(this.pid, "SIGKILL");
      const isOutOfMemory = signal === "SIGKILL" && oomKills() > killsBefore;
      await pause(systemClock, DRAIN_MS, drained.signal);
      const how = isOutOfMemory ? "ran out of memory" : `ended with ${signal ?? `status ${code}`}`;
      return { code, isOutOfMemory, reason: this.explain(`The new program ${how}`) };
    });
  }

  /** Adds the program's last lines to a reason. */
  explain(reason: string): string {
    return withLastLines(reason, this.#tail);
  }

  /** With `never`, it ends when it has loaded itself. */
  begin(when: "now" | "never"): void {
    // A program that has ended already has closed the pipe.
    new Blob(when === "now" ? ["begin\n"] : []).stream().pipeTo(this.#child.stdin).catch(() => {});
  }

  /** Resolves when it has ended, by force if it hangs. */
  async stop(): Promise<void> {
    signalGroup(this.pid, "SIGTERM");
    const timer = setTimeout(() => signalGroup(this.pid, "SIGKILL"), STOP_MS);
    await this.ended;
    clearTimeout(timer);
  }

  /** Copies its output to this process's log, and keeps the end. */
  async #forwardOutput(): Promise<void> {
    const decoder = new TextDecoder();
    for await (const part of this.#child.stderr) {
      this.#tail += decoder.decode(part, { stream: true });
      if (this.#tail.length > TAIL_CHARACTERS) {
        // A secret could not be recognized in a line that has lost its start.
        this.#tail = this.#tail.slice(-TAIL_CHARACTERS).replace(/^.*/, "");
      }
      try {
        writeToStderr(part);
      } catch {
        // Keep reading when the disk is full, or the program would block.
      }
    }
  }
}

/** The program begins as a shell, which may have children. */
export function signalGroup(leader: number, signal: Deno.Signal): void {
  try {
    Deno.kill(-leader, signal);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

/** The reason for a file that the kernel does not execute. */
export function notStarted(error: unknown): string {
  return `The new program did not start: ${messageOf(error)}`;
}
