/**
 * The one owner of the host's own namespace: of its nftables rules, its forwarding, and the openings in other programs'
 * firewalls. The host's interfaces, containers and the gateway each offer a {@linkcode HostShare}, which is a pure value.
 * {@linkcode HostNamespace} joins the shares into one table for each family, and alone writes it.
 *
 * Contract:
 * - No interface forwards for the agent, and no firewall is opened, unless the table guards it.
 * - The table changes in one transaction. It is not written while a feature has not said what it needs.
 * - Forwarding that a different program has switched on is neither limited nor switched off.
 * - The guards `agent_subnets`, `agent_vxlan` and `agent_guard` are not in here. Each has to hold alone.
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
export { usableLinks } from "./ways_out.ts";
