/**
 * The connections that workloads open to the outside, which share the host's connection table.
 *
 * Contract:
 * - The table is read only on request.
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
export type { EgressPlace } from "./sources.ts";
