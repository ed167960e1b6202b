/**
 * The host's own interfaces on networks: their guard, their routes, and forwarding for LANs and pods.
 *
 * Contract:
 * - An interface exists only while the host's table guards it.
 * - The rules are a share of that table, which `host_namespace` writes.
 *
 * ```ts
 * import type { Projection } from "../../model/mod.ts";
 * import { buildHostInterfaces } from "./mod.ts";
 *
 * const none = (projection: Projection) => buildHostInterfaces(projection, []); // []
 * ```
 *
 * @module
 */
export { buildHostInterfaces } from "./desired.ts";
export { readOwnAddresses } from "./fixed_sources.ts";
export { HostInterfacePart } from "./interface_part.ts";
export { planPassing } from "./plan_ways.ts";
export { deleteUnguardedLinks } from "./unguarded.ts";
