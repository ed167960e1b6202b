/**
 * Reads the agent's own log for `agent node logs`, from the journal or from `agent.log`. Both also contain the output
 * of earlier processes, such as one that crashed. Start with `log_reader.ts`.
 *
 * The caller chooses only the number of lines. The result is bounded in size, and `safeLogLine` has redacted each line.
 *
 * ```ts
 * import { logReader } from "./mod.ts";
 *
 * const { lines } = await logReader({ stateDir: "/var/lib/agent", runDir: "/run/agent" })(100);
 * ```
 *
 * @module
 */
export { logReader } from "./log_reader.ts";
