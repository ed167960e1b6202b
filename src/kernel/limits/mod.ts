/**
 * Limits the outbound connections of each network, because all networks share the host's connection table. Start with
 * `table.ts`, which has the rules. `counted_flows.ts` keeps a count down to what workloads have open, and
 * `largest_user.ts` finds the workload with the most connections.
 *
 * Guarantees:
 * - Without a limit there is no rule, and the connection table is read only on request.
 * - Changing a limit ends no connection. Flows are deleted only when it is certain that their workload has lost its address.
 * - The host and the gateway each enforce a limit in full: the host cannot tell the gateway's workloads apart.
 *
 * ```ts
 * import type { ConnectionUsers } from "./mod.ts";
 *
 * const largestOf = (users: ConnectionUsers) => users.findLargest("gateway");
 * ```
 *
 * @module
 */
export { ConnectionUsers, type LargestUser } from "./largest_user.ts";
export { type LimitedConnections, LimitsPart } from "./limits_part.ts";
export type { EgressPlace } from "./sources.ts";
