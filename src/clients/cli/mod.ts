/**
 * The command line: arguments, subcommands, output and exit codes. It is a client of the agent's HTTP API on the
 * unix socket of this host. Founding, joining, running and leaving go through {@linkcode Lifecycle}; `exec` becomes
 * its command through {@linkcode ExecHost}.
 *
 * Contract:
 * - the result goes to stdout, everything else (steps, errors) to stderr; with `--json` stdout is one JSON
 *   document, the API's own if there is one;
 * - a refusal is one line that says what happened, to which object, why, and what to do next;
 * - exit codes are {@linkcode EXIT_CODES}, shown by `agent --help`;
 * - `--version`, `--help` and `exec` load nothing of the daemon;
 * - no secret is ever printed, except by the commands whose purpose it is: `init` and `token create` print a join
 *   token, `operator add` a login token, `backup` the recovery key, `autolock` a new unlock key.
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
