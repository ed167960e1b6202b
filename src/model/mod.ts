/**
 * Data that several folders share. Each fact has one type here, with its units and ranges. There is no code:
 * a folder that works with the data has the functions, and declares the interfaces of functions that it needs.
 *
 * - `cluster.ts`: what the managers keep in the replicated state
 * - `authority.ts`: how roots and certificates are replaced
 * - `command.ts`: how that state changes
 * - `devices/`: laptops and phones that connect with WireGuard
 * - `event.ts`: who has changed what
 * - `fault.ts`: what a host knows to be wrong
 * - `host.ts`: one host, as its own agent knows it
 * - `projection.ts`: the part of the state that one node gets
 * - `protocol.ts`: requests and reports of nodes, and the leader's answers
 * - `leader.ts`: requests to the leader, and what it knows of nodes and managers
 * - `network_options.ts`: what a network can have beyond open IPv4 unicast
 * - `operator.ts`: people and programs that use the API without root on a host
 * - `pair_check.ts`: whether packets pass between two hosts
 * - `prefix_uses.ts`: what a host would lose if a prefix were closed
 * - `questions.ts`: what the leader can ask a host
 * - `recovery.ts`: what a recovery or a restore has kept and discarded
 * - `rules.ts`: who may reach whom within a network
 * - `records/record.ts`: the DNS records of a network
 * - `services.ts`: virtual IPs, and why an endpoint is not ready
 * - `sites.ts`: where nodes are, and the paths between sites
 * - `traffic.ts`: who talks to whom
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
export type * from "./devices/devices.ts";
export type * from "./devices/state.ts";
export type * from "./dial_trial.ts";
export type * from "./event.ts";
export type * from "./fault.ts";
export type * from "./host.ts";
export type * from "./host_interface.ts";
export type * from "./kubernetes.ts";
export type * from "./leader.ts";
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
