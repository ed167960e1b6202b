/**
 * The nftables tables that protect networks and hosts, and the test for which of them this kernel supports
 * ({@linkcode GuardSupport}). Start with `vxlan_filter.ts` for the host, and `port_security.ts` for a workload's port.
 *
 * Guarantees:
 * - Pure functions declare the tables. {@linkcode HostTable} and {@linkcode PortTables} install them.
 * - The tables remain after the agent exits.
 *
 * ```ts
 * import { planArpTable } from "./mod.ts";
 *
 * planArpTable([{ name: "agent-shop", ip: "10.64.0.2" }]).family; // "arp"
 * ```
 *
 * @module
 */
export {
  containerShare,
  containerShare6,
  dockerBridgeOf,
  type VerifiedContainer,
} from "./container_filter.ts";
export { GuardSupport, supportedSender } from "./guard_support.ts";
export { HostTable, type HostTableOptions } from "./host_table.ts";
export { PIECES_TABLE } from "./pieces.ts";
export { ARP_TABLE, planArpTable } from "./plan_arp.ts";
export { ICMPV6, IPV6_CHAIN, ipv6Chains } from "./port_ipv6.ts";
export {
  formatSender,
  ICMP_ERRORS,
  isSameSender,
  PORT_TABLES,
  type Sender,
  senderOf,
} from "./port_security.ts";
export { PortTables } from "./port_tables.ts";
export { dropRules } from "./prefix_drops.ts";
export { mergePrefixes, prefixFinder, subtractPrefixes } from "./prefixes.ts";
export type { SandboxTable } from "./sandbox_table.ts";
export {
  dumpRoutesInSubnets,
  guardedFinder,
  guardRoute,
  guardRoutes,
  isDefaultRoute,
  isGuardRoute,
  leadsSomewhere,
  type OwnRoute,
  planSubnetGuard,
  SUBNET_TABLES,
  type SubnetGuard,
  subnetsOfFamily,
  subnetTable,
} from "./subnet_guard.ts";
export { type Tracking, UNTRACKED_COUNTERS } from "./untracked.ts";
export {
  farVxlanFilter,
  plainNetworksOf,
  readRefusals,
  type RefusalCount,
  VXLAN_TABLE,
  vxlanFilter,
} from "./vxlan_filter.ts";
export { sendersOf } from "./sender_elements.ts";
