/**
 * Every host's half of the agent. {@linkcode joinCluster} makes a host a member. {@linkcode HostAgent} does
 * the rest: it receives this node's projection from the leader, reports the host's status, renews the
 * certificate, forwards requests of the host's root to the leader, and attaches workloads. It hands the
 * projection to the {@linkcode Overlay}, a port that this folder declares.
 *
 * Losing the leader changes nothing on the host: workloads stay attached, and packets flow. The host keeps its last
 * projection, so what ran comes back without a leader.
 *
 * ```ts
 * import { HostAgent, type HostAgentOptions } from "./mod.ts";
 *
 * async function example(options: HostAgentOptions, pid: number, signal: AbortSignal) {
 *   const agent = new HostAgent(options);
 *   await agent.ready;
 *   const request = { pid, networks: [{ network: "shop" }] };
 *   return agent.workloads.attach({ request, requestId: "shop-1", origin: "client", bodyHash: "", signal });
 * }
 * ```
 *
 * @module
 */
export type { OpenLease } from "./workloads/attachment_lives.ts";
export { lostAttachmentsAdvice } from "./workloads/attachment_store.ts";
export type { HostInterfaces } from "./workloads/host_interfaces.ts";
export { BootId } from "./keys/boot_id.ts";
export { BootKeys, type BootKeysOptions, type ReportedKey } from "./keys/boot_keys.ts";
export { HostAgent } from "./host_agent.ts";
export type { HostAgentOptions } from "./host_agent_options.ts";
export { type HostPart, HostParts } from "./host_parts.ts";
export { HostError } from "./host_error.ts";
export {
  IDENTITY_FILE,
  IdentityStore,
  type KnownInterface,
  NODE_FILE,
  type NodeRecord,
  type PendingKey,
  recordedPlace,
  ROOTS_FILE,
} from "./identity/identity.ts";
export { joinCluster, type JoinClusterOptions } from "./identity/join.ts";
export { keepProxy, type ProxySources, replaceProxy, resumeProxy } from "./identity/own_proxy.ts";
export { resolveManager } from "../protocol/trust/mod.ts";
export { untilAnswered } from "./identity/reach_manager.ts";
export {
  type AskedMembership,
  contradictionOf,
  isTokenOfCluster,
  mayStartWith,
} from "./identity/repeated.ts";
export * from "./ports.ts";
export {
  checkAttachments,
  checkCredentials,
  holdsMembership,
  protectDirectory,
  readCheckedRecord,
} from "./identity/state_directory.ts";
export type { ContainerOrigin } from "./workloads/attachments_options.ts";
export { type HardwareMarks, JoinKey } from "./identity/join_approval.ts";
export type { DockerMasquerade } from "./ports.ts";
