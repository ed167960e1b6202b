import type { Id } from "../base/mod.ts";

/** A prefix that lies behind an endpoint, because a manager has allowed it. */
export interface NetworkRoute {
  /** The network whose members get it. */
  readonly networkId: Id;
  /** `192.168.7.0/24`. It overlaps no other route and no network. */
  readonly prefix: string;
  /** The node of the endpoint. An endpoint of the same name on a different node gets nothing. */
  readonly nodeId: Id;
  /** Name of the endpoint; null: the host's own interface. */
  readonly via: string | null;
  /** True when connections from the network keep their source address behind a host. */
  readonly keepsSource?: boolean;
  /** True when it is the node's part of the network's pod range. */
  readonly isPods?: boolean;
}

/** What makes a network the pod network of a Kubernetes cluster. */
export interface KubernetesRanges {
  /** Each node gets a prefix of it for its pods: `10.244.0.0/16`. */
  readonly podRange: string;
  /** The addresses of Services: `10.96.0.0/12`. */
  readonly serviceRange: string;
}

/** A route as the members of its network see it. */
export interface ProjectedRoute extends Omit<NetworkRoute, "networkId" | "nodeId" | "via"> {
  /** One of the network's endpoints. Null: there is none now, so the prefix is closed. */
  readonly endpointId: Id | null;
}

/** Ports of a host that the workloads of a network may use. */
export interface OpenPorts {
  /** Of all of them. */
  readonly protocol: "tcp" | "udp";
  /** 1 … 65535. */
  readonly first: number;
  /** Not below the first. */
  readonly last: number;
}

/** The target of a host's own interface on a network. */
export interface HostTarget {
  /** Tells it from a workload. */
  readonly kind: "host";
  /** All other ports of the host stay closed. */
  readonly openPorts: readonly OpenPorts[];
  /** Whether the host is a node of Kubernetes on this network. */
  readonly hasPods: boolean;
}
