/**
 * The namespace `agent_far`, through which a host exchanges traffic with hosts in other sites. Start with
 * `far_side.ts`.
 *
 * Guarantees:
 * - Only ESP enters or leaves the namespace. Blocking IPsec policies and an nftables table each enforce this
 *   independently.
 * - Paths are chosen below IPsec, so switching between a direct path and a relay changes no SA, policy or key.
 *
 * ```ts
 * import { carrierMacOf } from "./mod.ts";
 *
 * carrierMacOf(258); // "02:00:f0:41:01:02"
 * ```
 *
 * @module
 */
export {
  type CarrierEntries,
  type CarrierLinks,
  CarrierTables,
  type SaPackets,
} from "./carrier_tables.ts";
export { type BlockedPort, CarrierExemptions } from "./exemptions.ts";
export { FarNamespace, type FarNamespaceOptions } from "./far_namespace.ts";
export type { FarSide, OpenFarSide } from "./far_side.ts";
export { CARRIER_FAMILIES, carrierMacOf, CARRIERS, FAR_NAMESPACE } from "./names.ts";
export type { DesiredCarrier } from "./plan.ts";
export { deleteSourceTable } from "./source_table.ts";
