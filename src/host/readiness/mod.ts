/**
 * Determines whether this host's workloads are ready. Docker's health status applies to all of a container's names and
 * services, while a service's check applies only to that service. The results go to the leader and to peers, and
 * `chooseBackends` in `protocol` selects replicas from them. Start with `own_readiness.ts`.
 *
 * A workload is not ready for a service until it has passed that service's check. Restarting the agent changes no
 * result.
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
