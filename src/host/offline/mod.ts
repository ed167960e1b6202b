/**
 * What a host should have, with a leader or without one. The leader grants, and each host says what it does with its grants.
 *
 * Contract:
 * - {@linkcode DesiredState} alone gives the kernel a projection. It is a pure merge of the leader's word, the peers' and
 *   the host's own (`merge`).
 * - Its `connection` alone decides whether the host has a leader.
 * - The leader's last word outlasts a restart and a boot (`kept`).
 * - The protocols between peers are pure, and `peer_exchange.ts` drives them all: `statement` for addresses and
 *   places, `keys` for boot keys and epochs, `links` for missed renewals, and `names` for peers of release 0.3.0.
 *
 * ```ts
 * import type { Projection } from "../../model/mod.ts";
 * import type { DesiredState } from "./mod.ts";
 *
 * function example(desired: DesiredState, fromLeader: Projection, revision: number) {
 *   desired.take(fromLeader, revision); // keeps it, merges it, and gives the kernel the result
 *   return desired.merged;
 * }
 * ```
 *
 * @module
 */
export { DesiredState } from "./desired_state.ts";
