/**
 * How a host or an operator authenticates the cluster. {@linkcode fetchPinnedTrust} finds the root CA that a token
 * pins, before any secret is sent. {@linkcode ManagerKeys} identifies managers by their keys, because a former manager
 * can sign any certificate. {@linkcode ManagerRoutes} tracks the addresses at which each manager may answer. Start with
 * `pinned_trust.ts`.
 *
 * ```ts
 * import type { Clock } from "../../base/mod.ts";
 * import { fetchPinnedTrust } from "./mod.ts";
 *
 * const example = (clock: Clock, pin: Uint8Array) => fetchPinnedTrust({ address: "192.0.2.1:7443", clock }, pin);
 * ```
 *
 * @module
 */
export { LEADER_POLL } from "./leader_poll.ts";
export { ManagerKeys, type ShownKey } from "./manager_keys.ts";
export {
  dialAddressOf,
  formatLeaderPlace,
  type ManagerPlace,
  ManagerRoutes,
} from "./manager_routes.ts";
export { JoinError, type JoinErrorCode, NodeError } from "./node_error.ts";
export { fetchPinnedTrust, fetchRoots, followPin, resolveManager } from "./pinned_trust.ts";
export { followRedirects, type RedirectedRequest } from "./redirects.ts";
