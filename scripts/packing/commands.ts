/**
 * Runs the commands of a build, in a directory that is removed also when the build is interrupted.
 *
 * @module
 */
import { onInterrupt } from "../runner/child.ts";
import { RunDirectory } from "../runner/run_directory.ts";

/** The repository. */
export const root: string = decodeURIComponent(new URL("../..", import.meta.url).pathname)
  .replace(/\/$/, "");

/** Options of a command. */
export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** How long it may take. */
  readonly limitMs?: number;
}

/** How a command has ended. */
export interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Children to kill when a build is interrupted: they would go on writing, and make its directory again. */
const running = new Set<Deno.ChildProcess>();

/** Runs a command in the repository. */
export async function run(command: readonly string[], options: RunOptions = {}): Promise<Ended> {
  const [program = "", ...args] = command;
  const child = new Deno.Command(program, {
    args,
    cwd: root,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
    env: { NO_COLOR: "1", ...options.env },
    ...(options.limitMs === undefined ? {} : { signal: AbortSignal.timeout(options.limitMs) }),
  }).spawn();
  running.add(child);
  const { code, stdout, stderr } = await child.output();
  running.delete(child);
  const text = new TextDecoder();
  return { code, stdout: text.decode(stdout), stderr: text.decode(stderr) };
}

/** Runs a command that must succeed. Returns its output. */
export async function mustRun(command: readonly string[], options?: RunOptions): Promise<string> {
  const { code, stdout, stderr } = await run(command, options);
  if (code !== 0) throw new Error(`"${command.join(" ")}" failed:\n${stderr}${stdout}`);
  return stdout;
}

/** Calls `work` with an empty directory, and removes it afterwards. */
export async function inWorkDirectory(work: (path: string) => Promise<void>): Promise<void> {
  // Without a listener, a signal would leave the directory behind. The listener runs at the next `await`,
  // when `directory` exists.
  const stopListening = onInterrupt((status) => {
    void endRunning().finally(() => {
      directory[Symbol.dispose]();
      Deno.exit(status);
    });
  });
  using directory = new RunDirectory("agent-build");
  try {
    await work(directory.path);
  } finally {
    stopListening();
  }
}

async function endRunning(): Promise<void> {
  for (const child of running) {
    child.kill("SIGKILL");
    await child.status;
  }
}

/** The SHA-256 of the parts together, in hexadecimal. */
export async function sha256(...parts: readonly BlobPart[]): Promise<string> {
  const bytes = await new Blob([...parts]).arrayBuffer();
  return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
}
