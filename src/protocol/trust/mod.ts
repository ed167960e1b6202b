/**
 * How a host or an operator recognizes the cluster. {@linkcode fetchPinnedTrust} finds the root that a token pins, before
 * anything secret is sent. {@linkcode ManagerKeys} tells managers by their keys, because a former manager can sign
 * any certificate.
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
export { ManagerKeys, type ShownKey } from "./manager_keys.ts";
export { JoinError, type JoinErrorCode, NodeError } from "./node_error.ts";
export { checkPin, fetchPinnedTrust, fetchRoots } from "./pinned_trust.ts";
