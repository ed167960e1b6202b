/**
 * A pure codec for netlink, the kernel's network configuration interface. It covers rtnetlink (links, addresses,
 * routes, neighbours, forwarding entries and namespace IDs), xfrm (IPsec SAs and policies), nf_tables and conntrack. A
 * {@linkcode Connection} sends requests, matches acknowledgements and reads dumps over a {@linkcode Transport} that the
 * caller implements. Start with `connection.ts`.
 *
 * Guarantees:
 * - A function named with a verb (`createLink`, `replaceNeighbour`, `dumpRoutes`, …) only builds a {@linkcode Request}.
 *   It throws `RangeError` or `TypeError` if a value cannot be encoded. Interfaces are identified by index, or by name
 *   where the kernel accepts one.
 * - A {@linkcode Connection} sends requests synchronously. When a call returns, the kernel has done the work. If the
 *   kernel refuses, a {@linkcode NetlinkError} carries its message. Slow calls have a variant that runs off the main
 *   thread.
 * - Kernel messages are decoded once, here. Unknown attributes and message types are skipped. Malformed bytes cause a
 *   {@linkcode DecodeError}, and decoders throw nothing else.
 * - SA keys are passed in as `SecretBytes` and are never returned: decoded objects omit them, and a printed request
 *   hides them. The raw bytes on a transport do contain them, so never log those.
 * - rtnetlink, xfrm and netfilter use separate sockets, and reuse the same message numbers. Each therefore has its own
 *   decoder: {@linkcode decodeNotifications}, {@linkcode decodeXfrmNotifications} and
 *   {@linkcode decodeNftNotifications}.
 * - Changes to nf_tables go through {@linkcode Connection.transact}. An {@linkcode NftTable} describes a whole table.
 *   {@linkcode replaceNftTable} installs it atomically, and {@linkcode findNftDifference} checks whether the kernel
 *   still matches it.
 * - The code uses no clock, randomness, timers or system calls.
 *
 * ```ts
 * import { IpAddress } from "../../base/mod.ts";
 * import { addAddress, Connection, createLink, dumpLinks, type Transport } from "./mod.ts";
 *
 * function example(transport: Transport) {
 *   const connection = new Connection(transport);
 *   const address = IpAddress.parse("10.64.0.2");
 *   connection.batch([
 *     createLink({ name: "eth0", index: 7, up: true, kind: { kind: "bridge" } }),
 *     addAddress({ index: 7, address, prefixLength: 24 }),
 *   ]); // one result per request: null, or the NetlinkError
 *   return connection.dump(dumpLinks()).map((link) => link.name);
 * }
 * ```
 *
 * @module
 */
export {
  type BatchResult,
  Connection,
  type ConnectionOptions,
  throwIfRefused,
} from "./connection.ts";
export { AttributeReader, type Filling } from "./attribute_reader.ts";
export { AttributeWriter } from "./attribute_writer.ts";
export { NLM_F_ACK, NLM_F_DUMP, NLM_F_REQUEST } from "./constants.ts";
export { addressFamily } from "./rtnl/family.ts";
export { DecodeError, type ErrnoName, type ExtendedAck, NetlinkError } from "./errors.ts";
export { decodeMessages, type Message } from "./message.ts";
export { type ComparableDump, type Dump, filterDump, type Query, type Request } from "./request.ts";
export { TableDigest } from "./table_digest.ts";
export { OverrunError, type Transport } from "./transport.ts";
export {
  IFF_NOARP,
  RT_SCOPE_LINK,
  RT_TABLE_LOCAL,
  RT_TABLE_MAIN,
  RTN_LOCAL,
  RTN_UNREACHABLE,
  RTNLGRP_IPV4_IFADDR,
  RTNLGRP_IPV4_NETCONF,
  RTNLGRP_IPV4_ROUTE,
  RTNLGRP_IPV4_RULE,
  RTNLGRP_IPV6_IFADDR,
  RTNLGRP_IPV6_ROUTE,
  RTNLGRP_IPV6_RULE,
  RTNLGRP_LINK,
  RTNLGRP_NEIGH,
} from "./rtnl/constants.ts";
export {
  addAddress,
  type AddressFilter,
  deleteAddress,
  dumpAddresses,
  type InterfaceAddress,
  type NewAddress,
  replaceAddress,
} from "./rtnl/address.ts";
export type { Bridge, BridgeInfo } from "./rtnl/bridge.ts";
export { type BridgePort, setBridgePort } from "./rtnl/bridge_port.ts";
export {
  appendFdbEntry,
  deleteFdbEntry,
  dumpFdb,
  type FdbEntry,
  type FdbFilter,
  type FdbKey,
  type FdbTable,
  getFdbIdleMs,
  type NewFdbEntry,
  replaceFdbEntry,
} from "./rtnl/fdb.ts";
export {
  createLink,
  deleteLink,
  deleteLinkGroup,
  dumpLinks,
  getLink,
  GSO_MAX_SEGS,
  type LinkChanges,
  type LinkFilter,
  type LinkRef,
  type NewLink,
  setLink,
} from "./rtnl/link.ts";
export { findLinkAt, MAX_SINGLE_LINKS } from "./rtnl/find_link.ts";
export type { LinkInfo, LinkKind, OtherInfo, Veth, VethInfo, VethPeer } from "./rtnl/link_kind.ts";
export type { Link, LinkStatistics } from "./rtnl/link_message.ts";
export {
  deleteNeighbour,
  dumpNeighbours,
  type Neighbour,
  type NeighbourFilter,
  type NeighbourState,
  type NewNeighbour,
  replaceNeighbour,
} from "./rtnl/neighbour.ts";
export { type Change, decodeNotifications, type Notification } from "./rtnl/notification.ts";
export { getNamespaceId, type NamespaceRef, setNamespaceId } from "./rtnl/nsid.ts";
export {
  addRoute,
  appendRoute,
  deleteRoute,
  dumpRoutes,
  getRoute,
  type NewRoute,
  type OldRoute,
  replaceRoute,
  type RouteFilter,
  type RouteLookup,
} from "./rtnl/route.ts";
export { addMarkRule, deleteMarkRule, dumpMarkRules, type MarkRule } from "./rtnl/mark_rule.ts";
export {
  addServerRule,
  deleteServerRule,
  dumpServerRules,
  type ServerRule,
} from "./rtnl/server_rule.ts";
export type { NextHop, Route, RouteType } from "./rtnl/route_message.ts";
export type { SourcePorts, Vxlan, VxlanChanges, VxlanInfo } from "./rtnl/vxlan.ts";
export { NFNLGRP_NFTABLES, NFNLGRP_NFTRACE } from "./nft/constants.ts";
export {
  addExpiringNftElements,
  addNftElements,
  changeNftElements,
  deleteNftElements,
  dumpNftElements,
  type NftElement,
} from "./nft/element.ts";
export { dumpNftCounters, type NftCounter } from "./nft/counter.ts";
export {
  addressField,
  conntrackDirection,
  conntrackState,
  conntrackStatus,
  type ConntrackTuple,
  conntrackTuple,
  type NftField,
  type NftMark,
  packetField,
} from "./nft/field.ts";
export { ETH_P, IPPROTO } from "./nft/protocols.ts";
export { dumpAdmissions, type InterfaceMatch, type RuleAdmission } from "./nft/admission.ts";
export { dumpOutlines, type RuleOutline } from "./nft/chain_dump.ts";
export type { NftMeter } from "./nft/limit.ts";
export {
  deleteForwardRule,
  dumpForwardChains,
  dumpForwardRules,
  dumpJumps,
  dumpRulesWith,
  type ForwardChain,
  type ForwardRule,
  insertForwardRule,
  type InstalledForwardRule,
} from "./nft/forward_rule.ts";
export {
  compareNftContent,
  findNftDifference,
  hasNftTable,
  listNftSets,
  type NftContent,
  readComparedValues,
  readLimitRates,
  readMasks,
  readNftTables,
  selectNftChain,
} from "./nft/installed.ts";
export type { NftNatTarget } from "./nft/nat.ts";
export type { NftFamily, NftTableId } from "./nft/nfgenmsg.ts";
export { decodeNftNotifications, type NftNotification } from "./nft/notification.ts";
export { prefixSet } from "./nft/prefix_set.ts";
export type { NftRejection } from "./nft/reject.ts";
export type { NftRewrite } from "./nft/rewrite.ts";
export { changeNftTable, changeNftTableInParts, reshapeNftTable } from "./nft/reshape.ts";
export {
  isOfFamily,
  netmask,
  type NftRule,
  type NftStatement,
  type NftVerdict,
} from "./nft/rule.ts";
export type { NftSet, NftSetId } from "./nft/set.ts";
export {
  createNftTable,
  deleteNftTable,
  type NftBaseChain,
  type NftChain,
  type NftHook,
  type NftRegularChain,
  type NftTable,
  replaceNftTable,
} from "./nft/table.ts";
export { decodeNftTrace, dumpNftHandles, type NftTraceEvent } from "./nft/trace.ts";
export type { NftKey, NftType, NftValue } from "./nft/value.ts";
export {
  deleteFlow,
  dumpAllFlows,
  dumpFlows,
  type Flow,
  type FlowFilter,
  type FlowId,
} from "./conntrack/flow.ts";
export {
  dumpFlowStates,
  type FlowPhase,
  type FlowState,
  markFlowClosed,
  setFlowTimeout,
} from "./conntrack/flow_state.ts";
export type { NftTimeoutPolicy } from "./conntrack/timeout_policy.ts";
export type { Aead, AeadInfo } from "./xfrm/aead.ts";
export {
  IPPROTO_ESP,
  XFRMNLGRP_ACQUIRE,
  XFRMNLGRP_EXPIRE,
  XFRMNLGRP_POLICY,
  XFRMNLGRP_SA,
} from "./xfrm/constants.ts";
export type { Lifetimes, LifetimeUse } from "./xfrm/lifetime.ts";
export type { Mark } from "./xfrm/mark.ts";
export type { XfrmMode, XfrmModeInfo } from "./xfrm/mode.ts";
export {
  type Acquire,
  decodeXfrmNotifications,
  type ExpiredSa,
  type Limit,
  type XfrmNotification,
} from "./xfrm/notification.ts";
export {
  addPolicy,
  deletePolicy,
  dumpPolicies,
  getPolicy,
  type NewPolicy,
  type PolicyId,
  replacePolicy,
} from "./xfrm/policy.ts";
export type { Policy, PolicyAction, PolicyDirection } from "./xfrm/policy_message.ts";
export { type Replay, SEQUENCE_STEP } from "./xfrm/replay.ts";
export {
  getReplayState,
  type ReplayState,
  type ReplayTarget,
  setReplayState,
} from "./xfrm/replay_state.ts";
export {
  addSa,
  deleteSa,
  dumpSaCounts,
  dumpSas,
  formatSpi,
  getSa,
  type NewSa,
  type SaId,
  updateLarvalSa,
  updateSaLimits,
} from "./xfrm/sa.ts";
export type { Sa, SaCount, SaRefusals } from "./xfrm/sa_message.ts";
export type { PortMatch, Selector } from "./xfrm/selector.ts";
export { parseXfrmStat } from "./xfrm/stat.ts";
export type { NewTemplate, Template } from "./xfrm/template.ts";
export { dumpQdiscs, dumpTcFilters, getHasXdp, type TcObject } from "./rtnl/traffic_control.ts";
export {
  deleteFrameFilter,
  encodeFrameProgram,
  ensureClsact,
  type FrameFilterId,
  type FrameStep,
  setFrameFilter,
} from "./rtnl/frame_filter.ts";
