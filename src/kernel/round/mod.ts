/**
 * What all parts of `kernel` share: the desired state, the names of our links and namespaces, and the types of a round
 * (one reconciliation pass) and its result. Start with `kernel_part.ts`.
 *
 * Guarantees:
 * - This folder neither reads nor changes the kernel.
 * - A feature declares the type of its desired state here. Most features build that state in `kernel/build`.
 *
 * ```ts
 * import type { KernelPart } from "./mod.ts";
 *
 * const part: KernelPart = {
 *   plan: ({ names }) => Promise.resolve([...names].map((name) => `${name}: nothing to do`)),
 * };
 * ```
 *
 * @module
 */
export type {
  Desired,
  DesiredDeviceTunnel,
  DesiredEndpoint,
  DesiredFar,
  DesiredGrants,
  DesiredInterface,
  DesiredLog,
  DesiredNetwork,
  DesiredRoute,
  DesiredRules,
  DesiredSubnets,
  GrantedAddress,
  GrantedHost,
  HostLan,
  HostPods,
  NameServerAddress,
  RemoteEndpoint,
} from "./desired.ts";
export {
  type BackendShares,
  type BalancedService,
  type BalancerFamily,
  type DesiredBalancer,
  familiesOf,
  type Hop,
  type SourceKeeper,
  virtualNeighboursOf,
} from "./desired_balancer.ts";
export type {
  BorderPolicy,
  DesiredBorder,
  GuardedEndpoint,
  GuardedWorkload,
  Permit,
} from "./desired_border.ts";
export { type KernelPart, Round } from "./kernel_part.ts";
export {
  AT_FRONT,
  BRIDGE,
  CONNECTIONS_TABLE,
  DEVICE_LINK,
  DEVICE_UPLINK,
  endpointAlias,
  endpointOfAlias,
  FAR_VXLAN,
  FAR_VXLAN_INDEX,
  isTunnelName,
  maybePortName,
  maybeSandboxName,
  networkAlias,
  networkOfAlias,
  portName,
  SANDBOX_PREFIX,
  sandboxName,
  tunnelName,
  VXLAN,
  VXLAN_INDEX,
} from "./names.ts";
export { Problems } from "./problems.ts";
export type { Problem, ReconcileResult, ReconcilerStats, RefusedFrames } from "./result.ts";
export { REMEMBERED_MS, RisingCount } from "./rising_count.ts";
export { type Mtus, mtusOf, routeMtuOn } from "./mtus.ts";
export { reachedBy, realPrefixesOf, routesOf } from "./routes.ts";
export { ALL_WORKLOADS, type AuditTurn, auditTurnOf } from "./audit.ts";
export {
  DETOUR_DEVICES,
  isDetour,
  OWN_DEVICES,
  sendingDevice,
  type SideDevices,
} from "./devices.ts";
