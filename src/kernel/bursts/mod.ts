/**
 * Prevents GSO packets from reaching SAs that use ESP offload. Start with `burst_part.ts`, which explains why.
 *
 * Guarantees:
 * - While `esp4_offload` or `esp6_offload` is loaded, every VXLAN device whose packets are encrypted has
 *   `gso_max_segs 1`.
 * - {@linkcode BurstPart.beforeSending} fails until that is the case.
 * - Without those modules, the devices keep the kernel's default.
 *
 * @module
 */
export { BurstPart } from "./burst_part.ts";
