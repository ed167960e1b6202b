/**
 * What can be wrong with the pod network of a node, in words.
 *
 * @module
 */
import { Cidr, IpAddress } from "../../base/mod.ts";
import { POD_BRIDGE, type PodBridge } from "../../kernel/mod.ts";
import type { KnownFault } from "../../model/mod.ts";
import { faultIf } from "../../protocol/mod.ts";
import type { PodAddressing } from "./configuration.ts";
import { CONFIGURATION, type CutOffLeases } from "./pod_files.ts";

/** Where a cache for names on each node usually listens. It is no Service. */
const LINK_LOCAL = Cidr.parse("169.254.0.0/16");

/** Maximum number of pods that a fault names. */
const MAX_NAMED_PODS = 8;

/** What was seen on a node that has the pod network. */
export interface NodeSight {
  /** Null while no leader has told this process. */
  readonly pods: (PodAddressing & { readonly serviceRange: string }) | null;
  /** Why the runtime does not have the configuration that it should; null: it has. */
  readonly obstacle: string | null;
  readonly configDirectory: string;
  /** The name of the first configuration there. */
  readonly first: string | null;
  readonly pluginDirectories: readonly string[];
  readonly missingPlugins: readonly string[];
  /** Those that a different program has added to the configuration. */
  readonly missingAdded: readonly string[];
  readonly cutOff: CutOffLeases;
  readonly bridge: PodBridge | null;
  /** Whether `net.ipv4.ip_forward` is set. */
  readonly forwards: boolean;
  readonly clusterDns: string | null;
}

/** The faults of a node that has the pod network. */
export function nodeFaults(sight: NodeSight): KnownFault[] {
  return [
    ...[
      sight.obstacle,
      lackOfPlugins(sight),
      lackOfAdded(sight),
      foreignBridge(sight),
      noForwarding(sight),
    ]
      .flatMap((reason) => faultIf("pods-broken", reason)),
    ...[overtaken(sight), cutOffPods(sight), oldMtus(sight), wrongServiceRange(sight)]
      .flatMap((reason) => faultIf("pods-at-risk", reason)),
  ];
}

/**
 * The faults of a host with kubelet where Kubernetes is not enabled.
 *
 * @param first the name of the configuration that the runtime takes
 */
export function strayNodeFaults(
  directory: string,
  first: string | null,
  cluster: { readonly hasPodNetwork: boolean },
): KnownFault[] {
  if (first === null && cluster.hasPodNetwork) {
    const reason = `This host has kubelet, but ${directory} has no network for its pods. Run ` +
      "`agent kubernetes enable NETWORK`";
    return faultIf("pods-at-risk", reason);
  }
  const [, network] = /^agent-(.+)\.conflist$/.exec(first ?? "") ?? [];
  if (network === undefined) return [];
  const reason =
    `kubelet's pods use the network in ${directory}/${first}, where probes, Services and ` +
    `names fail. Run \`agent cni network ${network} --remove\`, then ` +
    "`agent kubernetes enable NETWORK` with a network that was created with --kubernetes";
  return faultIf("pods-broken", reason);
}

/** Those of a host's faults that concern its pods, one sentence each. */
export function problemsOf(faults: readonly KnownFault[]): string[] {
  return faults.flatMap((fault) => {
    if (fault.code === "pods-broken" || fault.code === "pods-at-risk") {
      return fault.arguments.reason;
    }
    if (fault.code !== "no-bridge-netfilter") return [];
    return "kube-proxy needs the br_netfilter module. Load it and add it to /etc/modules-load.d";
  });
}

function lackOfPlugins({ missingPlugins, pluginDirectories }: NodeSight): string | null {
  if (missingPlugins.length === 0) return null;
  return `CNI plugins are missing in ${pluginDirectories.join(", ")}: ${
    missingPlugins.join(", ")
  }. ` +
    "Install the package kubernetes-cni or containernetworking-plugins. If the runtime looks " +
    "elsewhere, repeat `agent kubernetes enable` with --plugin-directory";
}

function lackOfAdded(sight: NodeSight): string | null {
  const [name] = sight.missingAdded;
  if (name === undefined) return null;
  return `${sight.configDirectory}/${CONFIGURATION} names the plugin ${name}, which is missing ` +
    `from ${sight.pluginDirectories.join(", ")}. Install it, or remove it from that file`;
}

function foreignBridge({ bridge, pods }: NodeSight): string | null {
  const foreign = bridge?.prefixes.find((prefix) => prefix !== pods?.prefix);
  if (pods === null || foreign === undefined) return null;
  return `${POD_BRIDGE} has an address in ${foreign}, but this node's prefix is ${pods.prefix}, ` +
    "so pods cannot start. It is left over from an earlier pod network. Drain the node, then run " +
    `\`ip link delete ${POD_BRIDGE}\``;
}

/** The plugin `bridge` switches it on with each pod. */
function noForwarding({ forwards, bridge }: NodeSight): string | null {
  if (forwards || bridge === null) return null;
  return "IP forwarding is disabled, so pods have no egress and NodePorts fail. Run " +
    "`sysctl -w net.ipv4.ip_forward=1`, and save the setting in /etc/sysctl.d";
}

/** This is only a risk, because Multus comes first on purpose and passes pods on. */
function overtaken({ first, configDirectory }: NodeSight): string | null {
  if (first === null || first >= CONFIGURATION) return null;
  return `${configDirectory}/${first} comes before ${CONFIGURATION}, so new pods use that ` +
    "network. Remove it, unless it delegates to the agent's network";
}

function cutOffPods({ cutOff: { addresses, directory } }: NodeSight): string | null {
  if (addresses.length === 0) return null;
  const more = addresses.length - MAX_NAMED_PODS;
  const named = addresses.slice(0, MAX_NAMED_PODS).join(", ") +
    (more > 0 ? ` and ${more} more` : "");
  return `Pods have lost their interfaces but still hold their addresses: ${named}. Delete them ` +
    `so that they are recreated. If no pod has such an address, remove its file in ${directory}`;
}

function oldMtus({ bridge, pods }: NodeSight): string | null {
  const count = bridge?.podMtus.filter((mtu) => mtu !== pods?.mtuBytes).length ?? 0;
  if (pods === null || count === 0) return null;
  return `The network's MTU is now ${pods.mtuBytes}, but ${count} of this node's pods started ` +
    "with a different one. Delete them so that they are recreated";
}

function wrongServiceRange({ clusterDns, pods }: NodeSight): string | null {
  if (pods === null || clusterDns === null) return null;
  const address = IpAddress.parse(clusterDns);
  if (Cidr.parse(pods.serviceRange).contains(address) || LINK_LOCAL.contains(address)) return null;
  return `kubelet's name server ${clusterDns} is outside the network's service range ` +
    `${pods.serviceRange}. Services outside that range are open to workloads on other networks. ` +
    "Create the network with the --service-range that Kubernetes uses";
}
