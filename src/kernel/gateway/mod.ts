/**
 * Provides egress and published ports for a host's workloads. A host that needs either has one more network namespace,
 * the gateway. Start with `plan.ts`, which defines the order of changes.
 *
 * ```
 * outside ─ host ─ agent0 ═ uplink0 ─ agent_gateway ─ gw… ═ gw0 ─ workload ─ eth0 ─ overlay network
 * ```
 *
 * Guarantees:
 * - {@linkcode HostGateway.apply} changes only what differs from the desired state, so restarting the agent disturbs no
 *   connection. The gateway exists only while a workload needs it.
 * - No packet with an overlay address leaves through the gateway, and workloads cannot reach each other through it.
 * - Connections to ingress ports travel from gateway to gateway in VXLAN: see `tunnel.ts`.
 * - If they lead to an encrypted network or to another site, they travel only in ESP, and are dropped while keys are
 *   missing.
 * - IPv6 uses the same links, in a second pass that runs only when needed: see `families/family.ts`.
 * - A failure at any step leaves nothing open that should be closed.
 * - Every object is marked as ours. If a foreign object has a name that we need, the error names it.
 *
 * ```ts
 * import { type DesiredGateway, HostGateway, type HostGatewayOptions } from "./mod.ts";
 *
 * async function example(options: HostGatewayOptions, desired: DesiredGateway) {
 *   const gateway = new HostGateway(options);
 *   const { problems } = await gateway.apply(desired);
 *   for (const { reason } of problems) console.error(reason);
 * }
 * ```
 *
 * @module
 */
export type {
  DesiredGateway,
  DesiredTunnel,
  ForwardedPort,
  GatewayNetwork,
  GatewayWorkload,
  Relayable,
  TunnelEnd,
  TunnelWay,
  WorkloadPort,
} from "./desired.ts";
export { isNeeded } from "./desired.ts";
export { GATEWAY, LINK_LOCAL, TUNNEL_VNI, UPLINK, VERDICT_MARKS, WORKLOAD_LINK } from "./names.ts";
export { HAS_VERDICT } from "./rules/tunnel_rules.ts";
export { toPorts } from "./port_maps.ts";
export type { GatewayProblem } from "./families/pass.ts";
export { type GatewayReport, HostGateway, type HostGatewayOptions } from "./host_gateway.ts";
export { probeGateway } from "./support.ts";
export { LINK_LOCAL6 } from "./families/family.ts";
export { metadataRefusals } from "./rules/metadata_rules.ts";
export type { MovedIngress } from "./desired.ts";
