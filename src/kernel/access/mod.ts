/**
 * The foundation for networks, filters, IPsec and the gateway: the interface to the machine ({@linkcode Host}), the
 * driver for nftables tables ({@linkcode KeptTables}), namespaces marked as ours ({@linkcode createOwned}), and tests
 * for kernel features ({@linkcode Ability}). Start with `hooks.ts`, which lists the base chains of `kernel`.
 * The name server declares its own, in `holding.ts` and `interception.ts` of `host/names`.
 *
 * A planner for links, addresses, routes or sysctls compares an {@linkcode ObservedNamespace} with the desired state,
 * and returns a list of {@linkcode Step}. {@linkcode KeptNamespace} decides when to plan again, and runs the steps.
 *
 * Guarantees:
 * - This folder knows nothing about networks, and decides on no change. The planners that use it do.
 * - Closing an object changes nothing in the kernel.
 *
 * ```ts
 * import type { NftTable } from "../../lib/netlink/mod.ts";
 * import { type Host, KeptTables, type Namespace } from "./mod.ts";
 *
 * async function keep(host: Host, namespace: Namespace, table: NftTable, onNews: () => void) {
 *   const tables = new KeptTables([table], { host, namespace, onNews });
 *   await tables.set([table]); // "changed"
 *   await tables.set([table]); // "right", or "repaired" after a call of `onNews`
 * }
 * ```
 *
 * @module
 */
export { Ability, findTableLack, isLack } from "./ability.ts";
export { UNTRIED } from "../../protocol/mod.ts";
export type { BurstLimit } from "./bursts.ts";
export { type DscpOption, formatDscpChange, needsDscpChange, planDscp } from "./dscp.ts";
export { encryptedVxlan } from "./encrypted_vxlan.ts";
export type {
  FrameChannel,
  FrameChoice,
  FrameListener,
  FrameSender,
  HeldPort,
  Host,
  HostPort,
  ModuleBlock,
  Namespace,
  NotificationListener,
  ProcessName,
  RelayedPort,
} from "./host.ts";
export { KeptTables, type KeptTablesOptions, type TableOutcome } from "./kept_tables.ts";
export { type TableSelector, WatchedTables } from "./watched_tables.ts";
export { createOwned, deleteOwnLinks, hasName, LINK_GROUP, readMark } from "./owned_namespace.ts";
export {
  ANY_SOURCE_PORT,
  findRangeEnd,
  followsNamespace,
  isOnlyFromOwnPort,
  LOCAL_PORT_RANGE,
  onlyFrom,
  type RangeEnd,
  sourcePortSettings,
} from "./source_port.ts";
export {
  createTrialUnderlay,
  createTrialVxlan,
  sendTrialFlows,
  TRIAL_FLOWS,
  TRIAL_PORT,
  TRIAL_RECEIVER,
  TRIAL_SENDER,
  TRIAL_VXLAN_INDEX,
  type TrialEnd,
  trialUnderlayRequests,
  trialVxlanRequests,
} from "./trial_tunnel.ts";
export {
  byDestination,
  hasAddress,
  IPV6_LINK,
  ipv6Setting,
  ipv6SwitchOf,
  isRoute,
  isRouteWithMtu,
  planAddress,
  planLink,
  planPresentSettings,
  planRoutes,
  planSettings,
  withoutIpv6,
} from "./compare.ts";
export { hasGvisor } from "./gvisor.ts";
export { isContainerPort, lanBridges, wiredBridges } from "./bridges.ts";
export { HOOKS } from "./hooks.ts";
export {
  hasNews,
  KeptNamespace,
  type KeptNamespaceOptions,
  type StepLog,
} from "./kept_namespace.ts";
export {
  byIndex,
  findRoute,
  hasIpv6,
  NOTHING,
  type ObservedNamespace,
  observeLinks,
  readElements,
} from "./observed.ts";
export {
  GATEWAY_LINK,
  GATEWAY_LINK_INDEX,
  isGatewayLink,
  isHostInterface,
  POD_BRIDGE,
  quietSettings,
} from "./own_links.ts";
export {
  applySteps,
  batch,
  deletion,
  formatStep,
  HOST,
  type OpenNamespace,
  refusal,
  request,
  type Setting,
  type Step,
  type StepContext,
  sysctl,
} from "./step.ts";
export {
  ECHO_ETHER_TYPE,
  ECHO_SENDER_AT,
  ECHO_SOURCES,
  type EchoKind,
  PROBE_SOURCE,
} from "./own_frames.ts";
export { Memo } from "./memo.ts";
export { connected, missingAddresses, openAddressCheck } from "./own_addresses.ts";
