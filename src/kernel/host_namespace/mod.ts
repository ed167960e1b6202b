/**
 * The sole owner of our settings in the host's own namespace: nftables rules, forwarding, and exceptions in other
 * programs' firewalls. Host interfaces, containers and the gateway each declare what they need as a
 * {@linkcode HostShare}, a plain value. {@linkcode HostNamespace} merges these into one table per address family, and
 * is its only writer. Start with `host_namespace.ts`.
 *
 * Guarantees:
 * - Forwarding is enabled, and firewalls are opened, only while the table protects the interfaces concerned.
 * - The table changes in a single transaction, and only after every feature has declared its needs.
 * - Forwarding that another program enabled is neither restricted nor disabled.
 * - The tables `agent_subnets`, `agent_vxlan` and `agent_guard` are managed elsewhere, because each must work
 *   independently.
 *
 * ```ts
 * import type { StepLog } from "../access/mod.ts";
 * import { from, type HostNamespace } from "./mod.ts";
 *
 * async function example(owner: HostNamespace, log: StepLog) {
 *   owner.offer("containers", 4, { rules: { forward: [[from("docker_gwbridge"), "drop"]] } });
 *   for (const reason of await owner.keep(log)) console.error(reason);
 * }
 * ```
 *
 * @module
 */
export { admitLink } from "./denials.ts";
export { BRIDGE_NETFILTER } from "./bridges.ts";
export { OWN_TABLES } from "./firewalls.ts";
export { HostNamespace, type HostPlan } from "./host_namespace.ts";
export { forwardingOf, IP_FORWARD } from "./plan_forwarding.ts";
export { FORMER_TABLES, HOST_TABLES, LAN_BRIDGES, planTable } from "./plan_table.ts";
export { type CountedConnections, type HostShare } from "./share.ts";
export {
  from,
  FROM_VXLAN,
  IS_ANSWER,
  IS_NEW,
  IS_ORIGINAL,
  IS_TRANSLATED,
  REFUSE,
  to,
  TO_VXLAN,
  vxlanPortSet,
} from "./statements.ts";
export { observeWaysOut, usableLinks } from "./ways_out.ts";
