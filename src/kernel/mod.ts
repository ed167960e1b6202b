/**
 * Configures one host's kernel to match the cluster's state. Each network has a sandbox: a namespace with a bridge, a
 * VXLAN device, forwarding and neighbour entries, and a veth pair to each workload. Start with `host_kernel.ts`, which
 * orders the parts.
 *
 * `buildDesired` combines the node's projection (its share of the cluster's state) with its local attachments.
 * `planSandbox` and `planEndpoint` compare the result with the kernel, and return the operations that are needed, if
 * any. A {@linkcode Reconciler} observes, plans and applies, and repairs changes that the kernel notifies it of. One
 * such pass is a round.
 *
 * | folder | what it does |
 * |---|---|
 * | `access` | is the interface to the machine, and the driver for nftables tables |
 * | `round` | declares the desired state, and the types of a round |
 * | `build` | computes the desired state |
 * | `networks` | manages sandboxes and workloads' interfaces |
 * | `ipsec` | encrypts networks between hosts |
 * | `bursts` | keeps GSO packets away from SAs that use ESP offload |
 * | `filters` | protects networks and hosts from forged and stray packets |
 * | `rules` | enforces the rules within a network |
 * | `border` | enforces the rules between workloads and the outside |
 * | `limits` | limits outbound connections |
 * | `connections` | counts connections for the networks that log them |
 * | `gateway` | provides egress and published ports |
 * | `services` | balances connections to virtual IPs |
 * | `host_interfaces` | attaches the host itself, and forwards for LANs and pods |
 * | `host_namespace` | owns our settings in the host's own namespace |
 * | `far` | carries traffic to other sites |
 * | `devices` | manages the WireGuard tunnels of laptops and phones |
 * | `check` | sends probes and echoes to other hosts |
 * | `parts` | has the steps of a round that span several of these folders |
 *
 * Guarantees:
 * - The latest desired state wins. Objects that are already correct are not touched, so restarting the agent disturbs
 *   no packet.
 * - All our objects carry an alias (`agent network <id>`, `agent endpoint <id>`), and no foreign link or namespace
 *   is changed or removed. If a foreign object has a name that we need, the error names it. `host_namespace` does
 *   change the host's forwarding settings, and adds exceptions to other programs' firewalls.
 * - There is no MAC learning. Only multicast and broadcast are flooded, and only on a network that enables them.
 *   Every MAC address is a static entry, and every remote address is a permanent
 *   neighbour, from which the VXLAN device answers ARP. A network's packets leave its sandbox only for its members'
 *   VTEPs and its local workloads.
 * - The event loop is never blocked for more than about 10 ms.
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
  ModuleBlock,
  Namespace,
  NotificationListener,
  ProcessName,
  RelayedPort,
} from "./access/mod.ts";
export type { ConnectionsAccess, NameService } from "./parts/mod.ts";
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
export {
  hasGvisor,
  hasIpv6,
  missingAddresses,
  openAddressCheck,
  POD_BRIDGE,
} from "./access/mod.ts";
export { type NetworkTraffic, readTraffic } from "./networks/mod.ts";
export {
  type BorderFile,
  describeCutOffPorts,
  FLUSH_GUARD_PRIORITY,
  MAX_TTL_SECONDS,
  type NameGate,
  type OutsideAnswer,
  readContainerPorts,
  type ResolvedAddress,
  restoreCutOffPorts,
} from "./border/mod.ts";
export {
  findDroppingChain,
  hasDockerMasquerade,
  lacksForwarding,
  listBridges,
  watchDockerEgress,
} from "./docker_egress.ts";
