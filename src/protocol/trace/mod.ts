/**
 * A trace, as the leader conducts it for any two hosts, and a host for itself.
 *
 * 1. `plan.ts` finds both ends, their network, and what its rules say.
 * 2. `conduct.ts` has the hosts watch, and the source send. It asks them through a function of the caller.
 * 3. `judge.ts` makes the result for one address. `way.ts` orders the sightings, `cause.ts` says what has stopped a packet,
 *    and `count.ts` and `connection.ts` judge the later rounds.
 * 4. `addresses.ts` joins the results for all addresses of a name with what `lookup.ts` says of the source's resolver.
 *
 * All of it is pure.
 *
 * ```ts
 * import { conductTrace, type TracePorts } from "./mod.ts";
 *
 * async function example(ports: TracePorts): Promise<string> {
 *   const { summary } = await conductTrace({ from: "web", to: "db", port: 5432 }, ports);
 *   return summary;
 * }
 * ```
 *
 * @module
 */
export { conductTrace } from "./conduct.ts";
export { hasEnded } from "./connection.ts";
export { ProbePorts } from "./probe_ports.ts";
export type { TracePorts } from "./tracing_hosts.ts";
export { COUNT_ROUNDS, noSight, TRACE_CAUSES, TRACE_LIMITS } from "./limits.ts";
export type { DeviceFinder, TraceNetwork, TraceWorld } from "./world.ts";
