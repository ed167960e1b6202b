/**
 * Tests the paths between hosts with frames on their networks: probes for a check of pairs, and echoes for liveness.
 *
 * Contract:
 * - Frames take the way of the workloads' packets, and no bridge passes them to a workload.
 * - The peer's kernel answers an echo, so that needs no agent there.
 *
 * ```ts
 * import { ECHO_TABLE } from "./mod.ts";
 *
 * ECHO_TABLE.id.name; // "agent_echo"
 * ```
 *
 * @module
 */
export { checkPairs, type CheckPorts, type PairFindings } from "./check_pairs.ts";
export { ECHO_TABLE, type EchoFrame } from "./echo.ts";
export { EchoPort, type EchoSide } from "./echo_port.ts";
export type { EncryptionToCheck, NetworkToCheck, PeerToCheck } from "./pair_counters.ts";
export { pathDigest } from "./path_digest.ts";
export { carriesPackets } from "./peer_routes.ts";
