/**
 * What a host says of its own workloads. Docker's word counts for all names and services of a container, and a check only for the
 * services that have it. The leader and the peers get these verdicts, and `chooseBackends` of `protocol` decides what follows.
 *
 * A workload is not ready for a service before it has passed its check. A restart of the agent changes no result.
 *
 * ```ts
 * import { OwnReadiness, type OwnReadinessOptions } from "./mod.ts";
 *
 * function judgedIds(options: OwnReadinessOptions): readonly string[] {
 *   const readiness = new OwnReadiness(options);
 *   readiness.update();
 *   return readiness.verdicts.map(({ id }) => id);
 * }
 * ```
 *
 * @module
 */
export { OwnReadiness, type OwnReadinessOptions } from "./own_readiness.ts";
export { probeFrom } from "./probe.ts";
