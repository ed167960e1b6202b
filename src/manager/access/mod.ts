/**
 * Whom a manager lets in. A peer is known by its certificate and the state together: either alone is not enough.
 * {@linkcode KnownManagers} says which peers are managers, and {@linkcode ManagerTrust} which roots are trusted.
 * {@linkcode LeaderPolls} tells members of elections.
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
