/**
 * Finds dead peers by packets, and moves routes to their standby routers. Neither needs a leader.
 *
 * Contract:
 * - A peer's kernel answers, so a host whose agent is stopped stays reachable.
 * - A host watches only peers behind a shared alias, a service or a standby route, and only while it sends to one of that group.
 *   The routers of a route always watch each other, and an offline host watches the peers behind its ingress ports.
 * - Only unanswered requests count, and never time. So an agent that was held up finds no peer dead.
 * - A host suspects its own line first. Refusals and resets wait up to a minute for a witness; routers do not.
 * - The result is one value, which the merge of the desired state takes. It outlasts the agent's process.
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
