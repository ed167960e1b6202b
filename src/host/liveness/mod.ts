/**
 * Detects dead peers with probe packets, and moves routes to their standby routers. Neither needs a leader. Start with
 * `peer_watch.ts`.
 *
 * Guarantees:
 * - The peer's kernel answers the probes, so a host remains reachable while its agent is stopped.
 * - A host probes only peers behind a shared alias, a service or a standby route, and only while it sends traffic to
 *   that group. The routers of a route always probe each other, and an offline host probes the peers behind its ingress
 *   ports. The leader can also order a probe of hosts that it no longer hears.
 * - Failures are counted in unanswered probes, not in elapsed time, so a stalled agent declares no peer dead.
 * - A host suspects its own uplink first. It waits up to a minute for evidence that the uplink works before it refuses
 *   or resets connections. Routers fail over without waiting.
 * - The result is a single value, which is merged into the desired state and survives a restart of the agent.
 *
 * ```ts
 * import type { PeerWatch } from "./mod.ts";
 *
 * function example(watch: PeerWatch) {
 *   watch.update();
 *   console.log(watch.liveness.unreachable);
 * }
 * ```
 *
 * @module
 */
export { PeerWatch, type PeerWatchOptions } from "./peer_watch.ts";
