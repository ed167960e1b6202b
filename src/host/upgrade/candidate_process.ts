import { basename, dirname } from "node:path";
import { messageOf } from "../../base/mod.ts";
import { OWN_LEVEL } from "../../protocol/mod.ts";
import { TRIAL_VARIABLE } from "./trial.ts";

/** How long a program may take to stop. systemd waits 20 s for the judge. */
const STOP_MS = 10_000;
/** Maximum length of the output that is kept. */
const TAIL_CHARACTERS = 300;

/** A new program, with the arguments of this one. It loads itself, and changes nothing before {@linkcode CandidateProcess.begin}. */
export class CandidateProcess {
  readonly pid: number;
  /** Its exit code, and its end in words. */
  readonly ended: Promise<{ readonly code: number; readonly reason: string }>;
  readonly #child: Deno.ChildProcess;

  /** @param stderr with `piped`, the last words are a part of the reason */
  constructor(path: string, rolloutId: string, stderr: "piped" | "inherit") {
    this.#child = new Deno.Command(path, {
      args: [...Deno.args, "--begin-on", "stdin"],
      env: {
        [TRIAL_VARIABLE]: `${OWN_LEVEL} ${rolloutId}`,
        // The stub of the new program does not clean this runtime away.
        AGENT_KEPT_RUNTIME: basename(dirname(Deno.execPath())),
      },
      stdin: "piped",
      stderr,
      detached: true,
    }).spawn();
    this.pid = this.#child.pid;
    const words = stderr === "piped" ? tailOf(this.#child.stderr) : "";
    this.ended = this.#child.status.then(async ({ code, signal }) => {
      signalGroup(this.pid, "SIGKILL");
      const said = await words || "`journalctl -u agent` has its log";
      return { code, reason: `The new program ended with ${signal ?? `status ${code}`}: ${said}` };
    });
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
}

/** The program begins as a shell, which may have children. */
export function signalGroup(leader: number, signal: Deno.Signal): void {
  try {
    Deno.kill(-leader, signal);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

async function tailOf(output: ReadableStream<Uint8Array>): Promise<string> {
  let tail = "";
  for await (const part of output) {
    tail = (tail + new TextDecoder().decode(part)).slice(-TAIL_CHARACTERS);
  }
  return tail.trim();
}

/** The reason for a file that the kernel does not execute. */
export function notStarted(error: unknown): string {
  return `The new program did not start: ${messageOf(error)}`;
}
