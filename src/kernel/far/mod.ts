/**
 * The far side of a host: the namespace from which it talks to hosts of other sites.
 *
 * Contract:
 * - Nothing but ESP leaves it or enters it. Blocking policies and a guard each ensure that alone.
 * - A path lies below IPsec: no SA, policy or key knows it.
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
