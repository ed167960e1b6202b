/**
 * The connections that workloads open to the outside, which share the host's connection table. `table.ts` shows how a
 * network's are limited, and `largest_user.ts` finds out who has the most.
 *
 * Contract:
 * - Without a limit, there is no rule, and nothing is read but on request.
 * - No change of a limit ends a connection.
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
