/**
 * Formats metrics for Prometheus, in text format 0.0.4. The code is pure. Start with `families.ts`.
 *
 * Guarantees:
 * - A counter decreases only by resetting to 0, when the agent restarts or a network is set up again on this host.
 * - The number of series is bounded. At most {@linkcode MAX_NETWORKS} networks and `MAX_PATH_PEERS` peers have series.
 * - Only the leader exports cluster-wide series, so a sum counts them once.
 *
 * ```ts
 * import { formatMetrics, type Measurements } from "./mod.ts";
 *
 * function answer(measurements: Measurements): Response {
 *   return new Response(formatMetrics(measurements));
 * }
 * ```
 *
 * @module
 */
export { formatMetrics } from "./families.ts";
export { MAX_NETWORKS, type Measurements } from "./measurements.ts";
export { measureTraffic } from "./traffic.ts";
