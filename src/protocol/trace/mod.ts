/**
 * A trace, as the leader conducts it for any two hosts, and a host for itself.
 *
 * 1. `plan.ts` finds both ends, their network, and what its rules say.
 * 2. `conduct.ts` has the hosts watch, and the source send. It asks them through a function of the caller.
 * 3. `judge.ts` makes the result of what they have seen. `way.ts` orders the sightings, and `drops.ts`, `losses.ts` and
 *    `arrival.ts` name the cause.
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
export { conductTrace, type TracePorts } from "./conduct.ts";
export { noSight, TRACE_CAUSES, TRACE_LIMITS } from "./limits.ts";
export type { TraceNetwork, TraceWorld } from "./world.ts";
