/** Makes this host a node of Kubernetes on a network. */
export interface KubernetesRequest {
  /** Name of a network that was created for Kubernetes. */
  readonly network: string;
  /** Where the runtime reads CNI configurations; by default the directory in containerd's settings, or `/etc/cni/net.d`. */
  readonly configDirectory?: string | undefined;
  /** Where the runtime finds CNI plugins; by default the directory in containerd's settings, or `/opt/cni/bin`. */
  readonly pluginDirectory?: string | undefined;
  /** Continue even if the host would lose access to addresses that it uses in the network's ranges. */
  readonly force?: boolean | undefined;
}

/** The status of this host's Kubernetes pod network. */
export interface KubernetesStatus {
  /** Name of the pod network; null: there is none on this host. */
  readonly network: string | null;
  /** This node's part of the pod range; null while the host does not know it. */
  readonly prefix: string | null;
  /** Path of the CNI configuration; null while the runtime has none from the agent. */
  readonly configuration: string | null;
  /** The program that enforces NetworkPolicy here; null: none was found. Absent: the agent is of an earlier release. */
  readonly policyProgram?: string | null | undefined;
  /** What is missing, each with its remedy. */
  readonly problems: readonly string[];
}
