/**
 * Sets up one host's kernel as the cluster wants it. Each network has a sandbox: a namespace with a bridge, a
 * VXLAN device, forwarding entries and neighbours, and a veth into each workload.
 *
 * `buildDesired` joins the node's projection with its local attachments. `planSandbox` and `planEndpoint`
 * compare the result with the kernel's state and return a list of operations, empty when all is right. A
 * {@linkcode Reconciler} looks, plans, applies, follows the kernel's notifications and repairs.
 *
 * Contract:
 * - The newest desired state wins. Anything that is right already is not touched, so a restarted agent
 *   disturbs no packet.
 * - All our objects carry our alias (`agent network <id>`, `agent endpoint <id>`). Nothing else is changed or
 *   removed: a foreign object with a name that we need causes an error that names it.
 * - Nothing is learned and nothing flooded: every MAC address is a static entry, every remote address a
 *   permanent neighbour that the VXLAN device answers ARP from. A network's packets leave its sandbox only
 *   for the VTEPs of its members and for its local workloads.
 * - The thread is never held for more than about 10 ms.
 *
 * ```ts
 * import type { Clock, Logger } from "../base/mod.ts";
 * import type { KeyRing } from "./ipsec/mod.ts";
 * import type { Projection } from "../model/mod.ts";
 * import { buildDesired, type Host, Reconciler } from "./mod.ts";
 *
 * interface Parts { host: Host; clock: Clock; logger: Logger; keys: KeyRing }
 *
 * async function example(parts: Parts, projection: Projection) {
 *   const { logger } = parts;
 *   const reconciler = new Reconciler(parts);
 *   reconciler.setDesired(buildDesired(projection, []));
 *   const { problems } = await reconciler.settled();
 *   for (const { message } of problems) logger.error(message);
 *   await reconciler.close(); // the kernel goes on forwarding
 * }
 * ```
 *
 * @module
 */
export {
  type Desired,
  type DesiredEndpoint,
  type DesiredNetwork,
  type DesiredSubnets,
  endpointOfAlias,
  type NameServerAddress,
  type Problem,
  type ReconcileResult,
  type ReconcilerStats,
  type RefusedFrames,
  type RemoteEndpoint,
  SANDBOX_PREFIX,
  sandboxName,
} from "./round/mod.ts";
export type { AskDocker } from "./border/mod.ts";
export { buildDesired, deviceEndpointsOf } from "./build/mod.ts";
export type {
  FrameChannel,
  FrameChoice,
  FrameListener,
  FrameSender,
  HeldPort,
  Host,
  Namespace,
  NotificationListener,
  ProcessName,
  RelayedPort,
} from "./access/mod.ts";
export type { NameService } from "./parts/mod.ts";
export {
  carriesPackets,
  checkPairs,
  type CheckPorts,
  type EchoFrame,
  EchoPort,
  type EchoSide,
  type EncryptionToCheck,
  type NetworkToCheck,
  type PairFindings,
  pathDigest,
  type PeerToCheck,
} from "./check/mod.ts";
export { deleteUnguardedLinks } from "./host_interfaces/mod.ts";
export { deletePodBridge, type PodBridge, readPodBridge, setPodBridgeMtu } from "./pod_bridge.ts";
export { findPolicyProgram } from "./policy_programs.ts";
export type { EgressPlace, LargestUser, LimitedConnections } from "./limits/mod.ts";
export { BlockedPeers } from "./blocked_peers.ts";
export { findPrefixUses } from "./prefix_uses.ts";
export { Reconciler, type ReconcilerOptions } from "./reconciler.ts";
export {
  closeSubnets,
  deadInterface,
  hostInterfaces,
  hostPrefixes6,
  hostRoutes,
  MAX_HOST_ROUTES,
  type SourceAddress,
  sourceAddressFor,
  type SourceChoice,
  type UnderlayInterface,
  underlayMtu,
  uplinkAddress,
} from "./route.ts";
export { hasIpv6, missingAddresses, openAddressCheck, POD_BRIDGE } from "./access/mod.ts";
export { type NetworkTraffic, readTraffic } from "./networks/mod.ts";
export {
  type BorderFile,
  describeCutOffPorts,
  FLUSH_GUARD_PRIORITY,
  MAX_TTL_SECONDS,
  type NameGate,
  type OutsideAnswer,
  type ResolvedAddress,
} from "./border/mod.ts";
export { hasDockerMasquerade, watchDockerMasquerade } from "./docker_masquerade.ts";
