/**
 * Computes the host's desired state, with or without a leader. The leader grants rights to each host, and hosts tell
 * each other how they are using those rights. Start with `desired_state.ts`.
 *
 * Guarantees:
 * - Only {@linkcode DesiredState} passes state to the kernel. It uses a pure function (`merge/`) to combine what the
 *   leader, the peers and the host itself have reported.
 * - Only its `connection` decides whether the host has a leader.
 * - The last state from the leader survives a restart and a reboot (`kept/`).
 * - The peer-to-peer protocols are pure, and `peer_exchange.ts` drives them all: `statement/` for addresses and
 *   endpoints, `keys/` for boot keys and epochs, `links/` for missed certificate renewals, and `names/` for peers that
 *   run 0.3.0.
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
export { keepPinsForRejoin } from "./pins/pin_store.ts";
