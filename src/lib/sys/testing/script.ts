import { decodeUtf8 } from "../../../base/mod.ts";

/** Exit status and output of a script. */
export interface ScriptResult {
  readonly code: number;
  readonly signal: string | null;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Starts a process that runs `code`, with this folder as `sys` and the C library as `libc`. For tests of code that
 * ends or replaces its process.
 *
 * @param under a program with its arguments that runs the script, such as a tracer
 */
export function spawnScript(
  code: string,
  options: Deno.CommandOptions = {},
  under: readonly string[] = [],
): Deno.ChildProcess {
  const imports = `
    import * as sys from ${JSON.stringify(import.meta.resolve("../mod.ts"))};
    import { libc } from ${JSON.stringify(import.meta.resolve("../libc.ts"))};
  `;
  const [program = "", ...args] = [...under, Deno.execPath(), "eval", "--quiet", imports + code];
  return new Deno.Command(program, {
    // Deno finds the configuration with the import map from here.
    cwd: new URL(".", import.meta.url),
    args,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
    ...options,
  }).spawn();
}

/** Like {@linkcode spawnScript}, and waits for its end. */
export async function runScript(code: string): Promise<ScriptResult> {
  const { code: status, signal, stdout, stderr } = await spawnScript(code).output();
  return { code: status, signal, stdout: decodeUtf8(stdout), stderr: decodeUtf8(stderr) };
}

/** Reads the standard output of `child` until it matches, and returns it. */
export async function readUntil(child: Deno.ChildProcess, pattern: RegExp): Promise<string> {
  const reader = child.stdout.getReader();
  try {
    let text = "";
    while (!pattern.test(text)) {
      const { value, done } = await reader.read();
      if (done) throw new Error(`It ended after ${JSON.stringify(text)}`);
      text += decodeUtf8(value);
    }
    return text;
  } finally {
    reader.releaseLock();
  }
}

/** Kills `child`, unless it has ended, and frees its streams. */
export async function killed(child: Deno.ChildProcess): Promise<Deno.CommandStatus> {
  try {
    child.kill("SIGKILL");
  } catch (error) {
    // It has already ended.
    if (!(error instanceof TypeError || error instanceof Deno.errors.NotFound)) throw error;
  }
  const status = await child.status;
  for (const stream of [child.stdout, child.stderr]) await stream.cancel();
  return status;
}

/** Polls a condition: for state that only /proc shows, without notifications. */
export async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 1));
}
