/**
 * Connects the host's agent to `src/kernel`. {@linkcode ReconciledOverlay} implements the `Overlay` interface that
 * `host` declares, and {@linkcode EncryptionProbe} tests whether this kernel can encrypt. Start with
 * `overlay_adapter.ts`.
 *
 * @module
 */
export { EncryptionFile } from "./encryption_memory.ts";
export { EncryptionProbe, inTime } from "./encryption_probe.ts";
export { LastingSubnets } from "./lasting_subnets.ts";
export { ReconciledOverlay } from "./overlay_adapter.ts";
export { takeDown } from "./take_down.ts";
export { dockerKernelOf } from "./docker_kernel.ts";
export { LazyConnectionLogs } from "./lazy_connection_logs.ts";
