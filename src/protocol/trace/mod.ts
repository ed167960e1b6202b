/**
 * The logic of `agent trace`, which the leader runs for any two hosts, and a host runs for itself. All of it is pure.
 * Read the files in this order:
 *
 * 1. `plan.ts` finds both ends and their network, and evaluates its rules.
 * 2. `conduct.ts` tells the hosts to watch and the source to send, through a function that the caller provides.
 * 3. `judge.ts` computes the result for one address. `way.ts` orders the observations, `cause.ts` determines what
 *    stopped a packet, and `count.ts` and `connection.ts` evaluate the later probes.
 * 4. `addresses.ts` combines the results for all addresses of a name with what `lookup.ts` found out about the source's
 *    resolver.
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
