/**
 * Metrics for Prometheus, in its text format 0.0.4. Pure.
 *
 * Contract:
 * - A counter falls only to 0, when the thing that counts begins again: the agent, or a network on this host.
 * - The number of series is bounded. No label names a peer, and at most {@linkcode MAX_NETWORKS} networks have series.
 * - Only the leader has the series about the whole cluster, so a sum counts them once.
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
