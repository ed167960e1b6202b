/**
 * What a host says of its own workloads: which are not ready, and why. Docker's word and the checks of services make one
 * readiness for each endpoint. The leader and the peers get it, and `chooseBackends` of `protocol` decides what follows.
 *
 * A workload that has a check is not ready before it has passed it. A restart of the agent, or a new check, changes
 * nothing before the first result.
 *
 * ```ts
 * import { OwnReadiness, type OwnReadinessOptions } from "./mod.ts";
 *
 * function unreadyIds(options: OwnReadinessOptions): readonly string[] {
 *   const readiness = new OwnReadiness(options);
 *   readiness.update();
 *   return readiness.unready.map(({ id }) => id);
 * }
 * ```
 *
 * @module
 */
export { OwnReadiness, type OwnReadinessOptions } from "./own_readiness.ts";
export { probeFrom } from "./probe.ts";
