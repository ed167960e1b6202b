/**
 * The types of the data that several folders share, with their units and ranges. Each fact has exactly one type. There
 * is no code here: the folders that use the data implement the functions, and declare the interfaces that they need.
 * Start with `cluster.ts`.
 *
 * - `cluster.ts`: the replicated state
 * - `authority.ts`: the replacement of root CAs and certificates
 * - `command.ts`: the commands that change the state
 * - `devices/`: laptops and phones that connect with WireGuard
 * - `event.ts`: who changed what
 * - `fault.ts`: problems that a host detects
 * - `host.ts`: a host, as its own agent sees it
 * - `projection.ts`: the part of the state that one node receives
 * - `protocol.ts`: nodes' requests and reports, and the leader's responses
 * - `leader.ts`: requests to the leader, and what it knows about nodes and managers
 * - `network_options.ts`: a network's options beyond unrestricted IPv4 unicast
 * - `operator.ts`: people and programs that use the API without root on a host
 * - `pair_check.ts`: whether packets pass between two hosts
 * - `prefix_uses.ts`: what a host would lose if a prefix were blocked
 * - `questions.ts`: what the leader can ask a host
 * - `records/record.ts`: a network's DNS records
 * - `recovery.ts`: what a recovery or a restore kept and discarded
 * - `rules.ts`: who may connect to whom within a network
 * - `services.ts`: virtual IPs, and the reasons why an endpoint is not ready
 * - `sites.ts`: where nodes are, and the paths between sites
 * - `traffic.ts`: who exchanges traffic with whom
 *
 * ```ts
 * import type { Network } from "./mod.ts";
 *
 * function isEncrypted(network: Network): boolean {
 *   return network.keys !== null;
 * }
 * ```
 *
 * @module
 */
export type * from "./authority.ts";
export type * from "./cluster.ts";
export type * from "./command.ts";
export type * from "./connections/connections.ts";
export type * from "./devices/devices.ts";
export type * from "./devices/state.ts";
export type * from "./dial_trial.ts";
export type * from "./event.ts";
export type * from "./fault.ts";
export type * from "./host.ts";
export type * from "./host_interface.ts";
export type * from "./kubernetes.ts";
export type * from "./leader.ts";
export type * from "./listings.ts";
export type * from "./named_workload.ts";
export type * from "./network_options.ts";
export type * from "./operator.ts";
export type * from "./pair_check.ts";
export type * from "./projection.ts";
export type * from "./protocol.ts";
export type * from "./prefix_uses.ts";
export type * from "./questions.ts";
export type * from "./recovery.ts";
export type * from "./routes.ts";
export type * from "./rules.ts";
export type * from "./records/record.ts";
export type * from "./services.ts";
export type * from "./sites.ts";
export type * from "./trace.ts";
export type * from "./traffic.ts";
export type * from "./releases/rollout.ts";
