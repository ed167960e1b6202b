/**
 * Connects the host's agent with the kernel side. {@linkcode ReconciledOverlay} is the `Overlay` that `host` declares.
 * {@linkcode EncryptionProbe} finds out whether this kernel can encrypt.
 *
 * @module
 */
export { EncryptionFile } from "./encryption_memory.ts";
export { EncryptionProbe, inTime } from "./encryption_probe.ts";
export { LastingSubnets } from "./lasting_subnets.ts";
export { ReconciledOverlay } from "./overlay_adapter.ts";
export { takeDown } from "./take_down.ts";
export { dockerMasqueradeOf } from "./docker_masquerade.ts";
