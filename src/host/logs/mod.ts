/**
 * Reads the agent's own log for `agent node logs`, from the journal or from `agent.log`. Both also have the output of
 * earlier processes, such as a program that crashed.
 *
 * Contract: the caller chooses only the number of lines. The result is bounded, and has passed `safeLogLine`.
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
