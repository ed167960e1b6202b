/**
 * The way out of a host's workloads, and the way in to their published ports. A host that needs it has one more network
 * namespace, the gateway:
 *
 * ```
 * outside ─ host ─ agent0 ═ uplink0 ─ agent_gateway ─ gw… ═ gw0 ─ workload ─ eth0 ─ overlay network
 * ```
 *
 * Contract:
 * - {@linkcode HostGateway.apply} makes the kernel as desired. It does nothing when all is right, so a restarted agent
 *   disturbs no connection. Without workloads that need it, there is no gateway.
 * - No packet with an overlay address leaves by the gateway, and workloads do not reach each other through it.
 * - Connections to ports of every host go from gateway to gateway in VXLAN: see `tunnel.ts`.
 * - Those to encrypted networks, and all between sites, pass only in ESP. Without keys they do not pass.
 * - IPv6 takes the same links, in a second pass that runs only if something asks for it: see `families/family.ts`.
 * - `plan.ts` has the order of the changes. Whatever fails, nothing is open that should be closed.
 * - Everything is marked as ours. A foreign object with a name that we need causes an error that names it.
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
