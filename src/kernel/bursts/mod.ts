/**
 * Keeps GSO bursts away from SAs that have offload. `burst_part.ts` has the reasons.
 *
 * Contract:
 * - While the kernel has `esp4_offload` or `esp6_offload`, each VXLAN device whose packets pass in ESP has `gso_max_segs 1`.
 * - {@linkcode BurstPart.beforeSending} refuses as long as that is not so.
 * - Without the modules, the devices have the kernel's default.
 *
 * @module
 */
export { BurstPart } from "./burst_part.ts";
