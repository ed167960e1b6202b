/**
 * Enforces the rules between workloads and the outside, in the gateway and on Docker's bridge. Start with
 * `border_part.ts`. `senders_part.ts` checks source addresses on that bridge, even if no network has such rules.
 *
 * Guarantees:
 * - A workload gets its links only after a table covers it.
 * - If the kernel rejects the tables, a workload loses all the access that they would have denied.
 *
 * ```ts
 * import type { BorderPart } from "./mod.ts";
 *
 * const countsOf = (border: BorderPart, networkId: string) => border.addCounts(networkId, null);
 * ```
 *
 * @module
 */
export type { AskDocker } from "./attached_ports.ts";
export { type BorderFile, BorderPart } from "./border_part.ts";
export { buildBorder } from "./desired.ts";
export { readContainerPorts, restoreCutOffPorts } from "./container_ports.ts";
export { describeCutOffPorts } from "./docker_bridge.ts";
export { FLUSH_GUARD_PRIORITY } from "./flush_guard.ts";
export type { NameGate } from "./name_gate.ts";
export { MAX_TTL_SECONDS, type OutsideAnswer, type ResolvedAddress } from "./resolved_names.ts";
export { DockerSendersPart } from "./senders_part.ts";
export { findForeignLink } from "./side_doors.ts";
export type { BorderRefusals } from "./counts.ts";
