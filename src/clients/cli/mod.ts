/**
 * The command line: arguments, subcommands, output and exit codes. It is a client of the agent's HTTP API on this
 * host's Unix socket. `init`, `join`, `run` and `leave` go through {@linkcode Lifecycle}, and `exec` replaces the
 * process through {@linkcode ExecHost}. Start with `commands.ts`, which lists every command.
 *
 * Guarantees:
 * - Results go to stdout, and progress and errors to stderr. With `--json`, stdout is a single JSON document: the API's
 *   response, if there is one.
 * - An error is one line that says what failed, for which object, why, and what to do next.
 * - Exit codes are those of {@linkcode EXIT_CODES}, which `agent --help` lists.
 * - `--version`, `--help` and `exec` load none of the daemon's code.
 * - Secrets are printed only by the commands that exist to create them: `init` and `token create` print a join token,
 *   `operator add` a login token, `backup` the recovery key, and `autolock` a new unlock key.
 *
 * ```ts
 * import { endProcess, type ExecHost, type Lifecycle, main, systemProcess } from "./mod.ts";
 *
 * async function example(lifecycle: Lifecycle, execHost: ExecHost) {
 *   const code = await main(Deno.args, {
 *     process: systemProcess,
 *     version: "0.1.0",
 *     lifecycle: () => Promise.resolve(lifecycle),
 *     execHost: () => Promise.resolve(execHost),
 *   });
 *   return endProcess(code);
 * }
 * ```
 *
 * @module
 */
export { companionFiles } from "./usage/companions.ts";
export { endProcess, EXIT_CODES, type ExitCode } from "./exit.ts";
export { main } from "./main.ts";
export { observeSocket } from "./api/observe.ts";
export { DEFAULT_PREFIX } from "./options.ts";
export type * from "./ports.ts";
export { systemProcess } from "./process.ts";
export { dropTrustEnvironment } from "./trust_variables.ts";
export { AgentClient } from "./api/client.ts";
