/**
 * Enforces the rules between workloads and the outside, in the gateway and on Docker's bridge. `border_part.ts` says where to
 * read on. `senders_part.ts` checks the source addresses on that bridge, also where no network has such rules.
 *
 * Contract:
 * - A workload gets its links only when a table knows it.
 * - If the kernel refuses the tables, a workload loses all that they would deny.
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
export { describeCutOffPorts } from "./docker_bridge.ts";
export { FLUSH_GUARD_PRIORITY } from "./flush_guard.ts";
export type { NameGate } from "./name_gate.ts";
export { MAX_TTL_SECONDS, type OutsideAnswer, type ResolvedAddress } from "./resolved_names.ts";
export { DockerSendersPart } from "./senders_part.ts";
