/**
 * Decides which peers a manager accepts. A peer needs both a valid certificate and a matching entry in the cluster's
 * state. {@linkcode KnownManagers} identifies the managers, {@linkcode ManagerTrust} lists the trusted root CAs, and
 * {@linkcode LeaderPolls} tells members about elections. Start with `known_managers.ts`.
 *
 * ```ts
 * import type { PeerInfo } from "../../lib/tls/mod.ts";
 * import type { ClusterState } from "../state/mod.ts";
 * import { principalOf, standingOf } from "./mod.ts";
 *
 * const example = (state: ClusterState, peer: PeerInfo) => standingOf(principalOf(state, peer), peer);
 * ```
 *
 * @module
 */
export { KnownManagers } from "./known_managers.ts";
export { LeaderPolls } from "./leader_polls.ts";
export { ManagerTrust } from "./manager_trust.ts";
export { principalOf, standingOf, standingOfManager } from "./standing.ts";
export { answerUnlisted } from "./unlisted_callers.ts";
