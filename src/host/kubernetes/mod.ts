/**
 * This host as a node of Kubernetes. Pods are on a bridge of the host, which the standard CNI plugins `bridge`,
 * `host-local` and `portmap` serve. The host's interface on the pod network routes the node's prefix.
 *
 * Contract:
 * - A pod gets an address only after the kernel has the interface with its guard and routes, in this boot.
 * - No address is given out while a pod has it, also if that pod was cut off.
 * - `enable` refuses beside an earlier pod network, and if the host uses machines in the network's ranges.
 * - Plugins that other programs add to the configuration stay.
 * - The configuration and the bridge go before the guard does.
 * - A bridge with the address of a different prefix is left alone, and is a fault.
 * - Nothing here talks to Kubernetes.
 *
 * ```ts
 * import type { KubernetesNode } from "./mod.ts";
 *
 * async function example(node: KubernetesNode, signal: AbortSignal) {
 *   const { prefix, problems } = await node.enable({ network: "pods" }, signal);
 *   return problems.length === 0 ? prefix : null; // "10.244.1.0/24"
 * }
 * ```
 *
 * @module
 */
export { KubernetesNode, type KubernetesNodeOptions } from "./kubernetes_node.ts";
export { removePodNetwork } from "./pod_files.ts";
