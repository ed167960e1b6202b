/**
 * Runs first in a compiled program, and does what `stub.sh` does for the other form, as far as a script can.
 * docs/develop/releases.md lists what remains.
 *
 * @module
 */
import { resolve } from "node:path";
import process from "node:process";

/** The same variables as in `agent_hide_variables` of the stub. */
const RUNTIME_VARIABLE = /^(DENO|NODE|OTEL|NPM_CONFIG)_/;
/** How the warning begins that `--unstable-no-legacy-abort` prevents. `denort` ignores that option. */
const LEGACY_ABORT = "Deno.serve: request.signal aborts";

/** The command of `agent exec` still gets the caller's environment, which the kernel keeps. */
export function prepareCompiled(): void {
  // DENO_SERVE_ADDRESS, for instance, would move the agent's socket to a TCP port.
  for (const name of Object.keys(Deno.env.toObject())) {
    if (RUNTIME_VARIABLE.test(name)) Deno.env.delete(name);
  }
  Deno.env.set("AGENT_EXECUTABLE", calledPath());
  // Each line of the agent's log is JSON.
  const { warn } = console;
  console.warn = (...parts: unknown[]): void => {
    if (typeof parts[0] !== "string" || !parts[0].startsWith(LEGACY_ABORT)) warn(...parts);
  };
}

/** The path by which this program was started, with its symbolic links. */
function calledPath(): string {
  const [name, file] = [process.argv0, Deno.execPath()];
  const directories = name.includes("/") ? [""] : Deno.env.get("PATH")?.split(":") ?? [];
  for (const directory of directories) {
    try {
      const path = resolve(directory, name);
      // A caller may give any name.
      if (Deno.realPathSync(path) === file) return path;
    } catch {
      // It is not there.
    }
  }
  return file;
}
