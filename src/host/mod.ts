/**
 * The part of the agent that runs on every host. {@linkcode joinCluster} makes a host a member. {@linkcode HostAgent}
 * then receives this node's projection (its share of the cluster's state) from the leader, reports the host's status,
 * renews its certificate, forwards root's requests to the leader, and attaches workloads. It passes the projection to
 * the kernel through {@linkcode Overlay}, an interface declared here. Start with `host_agent.ts`.
 *
 * Losing the leader changes nothing on the host: workloads stay attached, and packets keep flowing. The host stores its
 * last projection, so its workloads can restart without a leader.
 *
 * | folder | what it does |
 * |---|---|
 * | `identity` | joins the cluster, and keeps and renews the node's certificate |
 * | `rejoin` | replaces the node of an evicted or unlisted host |
 * | `leader` | finds the leader, receives projections, and sends requests |
 * | `report` | reports the host's status to the leader |
 * | `workloads` | attaches workloads, and stores their attachments |
 * | `keys` | keeps the boot key, and the journal that prevents a key from being installed twice |
 * | `offline` | computes the desired state, with or without a leader |
 * | `dataplane` | connects the agent to `src/kernel` |
 * | `machine` | implements the interfaces to the local machine |
 * | `api` | serves root's API on a Unix socket |
 * | `docker` | is Docker's network driver and IPAM driver |
 * | `discovery` | lists the containers of all hosts for proxies, through a subset of Docker's API |
 * | `kubernetes` | makes the host a node of a pod network |
 * | `netns` | prepares the namespaces of `agent exec` and `agent netns add` |
 * | `names` | answers workloads' DNS queries |
 * | `readiness` | determines which local workloads are ready |
 * | `liveness` | detects dead peers, and moves routes to standby routers |
 * | `underlay` | tracks the host's own addresses |
 * | `paths` | finds paths to hosts in other sites |
 * | `devices` | answers questions about the tunnels of laptops and phones |
 * | `trace` | takes part in `agent trace` |
 * | `counters` | totals the kernel's IPsec counters |
 * | `metrics` | formats metrics for Prometheus |
 * | `logs` | reads the agent's own log |
 * | `service` | installs the agent, and keeps it running |
 * | `upgrade` | tries a new program during a rollout, and falls back |
 * | `files` | names and writes the files of the state and run directories |
 * | `c7976cd` | reads what that release has stored |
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
export { joinCluster, type JoinClusterOptions, parseTokenText } from "./identity/join.ts";
export { type OnlyManager, writeOnlyManager } from "./identity/only_manager.ts";
export { keepProxy, type ProxySources, replaceProxy, resumeProxy } from "./identity/own_proxy.ts";
export {
  findRejoinCause,
  readRemoval,
  type RejoinOptions,
  type RemovalPorts,
  writeRemoval,
} from "./identity/removal.ts";
export { checkRejoin, type RejoinCheckOptions } from "./identity/rejoin_check.ts";
export { keepPinsForRejoin } from "./offline/mod.ts";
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
export type { DockerKernel } from "./ports.ts";
export { unlessAborted } from "./abort.ts";
