/**
 * Tests the paths between hosts by sending frames on their networks: probes for `network check`, and echoes for failure
 * detection. Start with `check_pairs.ts` or `echo.ts`.
 *
 * Guarantees:
 * - The frames take the same path as workloads' packets, and no bridge delivers them to a workload.
 * - The peer's kernel answers an echo, so the peer's agent need not be running.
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
