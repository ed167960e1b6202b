/**
 * The host's own interfaces on networks: their filter, their routes, and forwarding for LANs and pods. Start with
 * `interface_part.ts`.
 *
 * Guarantees:
 * - An interface exists only while the host's nftables table protects it.
 * - This folder only declares its rules for that table. `host_namespace` writes them.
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
