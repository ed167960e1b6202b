/**
 * Makes this host a Kubernetes node. Pods attach to a host bridge, which the standard CNI plugins `bridge`,
 * `host-local` and `portmap` manage. The host's interface on the pod network routes the node's prefix. Start with
 * `kubernetes_node.ts`.
 *
 * Guarantees:
 * - A pod gets an address only after that interface, its filter and its routes have been installed during this boot.
 * - An address is not reassigned while a pod has it, even if that pod was disconnected.
 * - `enable` fails if an earlier pod network exists, or if the host uses addresses in the network's ranges.
 * - Plugins that other programs add to the CNI configuration are preserved.
 * - The configuration and the bridge are removed before the filter.
 * - A bridge with an address from another prefix is left unchanged, and is reported as a fault.
 * - This code never contacts Kubernetes.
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
