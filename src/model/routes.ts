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
  /** The address of the first router's host that connections from the network get. Then each standby has one, too. Absent: the kernel chooses. */
  readonly source?: string;
  /** The real prefix of a LAN, to which its routers map `prefix` one to one. Other routes may have the same. Absent: it is not mapped. */
  readonly to?: string;
  /** True when it is the node's part of the network's pod range. */
  readonly isPods?: boolean;
  /** True when it is the network's device range. Hosts see an ordinary route. */
  readonly isDevices?: boolean;
  /** The routers that take over, in their order. Each router is on a different node. Absent: none. */
  readonly standbys?: readonly StandbyRouter[];
}

/** A router that a person asks for. */
export interface NewNetworkRoute extends Omit<NetworkRoute, "isPods" | "isDevices" | "standbys"> {
  /** True: it goes to the end of the standbys of a route that exists. */
  readonly standby?: boolean;
}

/** A router that takes over. */
export interface StandbyRouter extends RouteTarget, Pick<NetworkRoute, "source"> {
  /** The revision of the state when it was added. Absent: that was below the format level of spokes. */
  readonly since?: number;
}

/** One router of a route. */
export type RouteTarget = Pick<NetworkRoute, "nodeId" | "via">;

/** What makes a network the pod network of a Kubernetes cluster. */
export interface KubernetesRanges {
  /** Each node gets a prefix of it for its pods: `10.244.0.0/16`. */
  readonly podRange: string;
  /** The addresses of Services: `10.96.0.0/12`. */
  readonly serviceRange: string;
}

/** A route as the members of its network see it. */
export interface ProjectedRoute
  extends Omit<NetworkRoute, "networkId" | "nodeId" | "via" | "isDevices" | "standbys"> {
  /** One of the network's endpoints. Null: there is none now, so the prefix is closed. */
  readonly endpointId: Id | null;
  /** The host of its only router, if that is a workload. */
  readonly nodeId?: Id;
  /** The name of that workload. Both are absent if the leader is of a release before 0.5.0. */
  readonly via?: string;
  /** All that may forward, the first one included. Each host chooses `endpointId` among them. Absent: it has no standby. */
  readonly routers?: readonly ProjectedRouter[];
}

/** The real prefix of a mapped route, as the hosts in the sites of its routers see it. */
export interface RealPrefix {
  /** The network whose workloads reach it only by the route. */
  readonly networkId: Id;
  /** `192.168.1.0/24`. */
  readonly prefix: string;
}

/** One of several routers of a prefix. */
export interface ProjectedRouter {
  /** Its host. */
  readonly nodeId: Id;
  /** The name of its workload. Absent: it is the host's own interface, or the leader is of a release before 0.5.0. */
  readonly via?: string;
  /** Null: it has no endpoint now. */
  readonly endpointId: Id | null;
  /** As {@linkcode NetworkRoute.source}. A route with several routers has it only here. */
  readonly source?: string;
  /** As {@linkcode StandbyRouter.since}. */
  readonly since?: number;
}

/** A router has taken the place of one that failed. Hosts tell each other, and no manager keeps it. */
export interface RouteTakeover {
  /** Counts the takeovers of the route. The highest wins. */
  readonly term: number;
  /** The host of that router. */
  readonly nodeId: Id;
  /** That of the router then, or 0. A router that is removed and added again has taken nothing over. Absent: release 0.4.0 has told it. */
  readonly since?: number;
}

/** What a host has found out about its peers by packets. */
export interface PeerLiveness {
  /** Hosts that answer no echoes, by network and node. */
  readonly unreachable: ReadonlySet<string>;
  /** The unreachable hosts that may be well, because this host's own line may be down. Absent: none. */
  readonly suspected?: ReadonlySet<string>;
  /** The unreachable hosts whose connections are reset, after about 7 s of silence, or a minute without a witness. Absent: none. */
  readonly lost?: ReadonlySet<string>;
  /** Hosts that have never answered, and may only be too old for that. Empty while a leader judges them. */
  readonly unheard: ReadonlySet<string>;
  /** Routers that have lost their LAN or their workload, by prefix and node. */
  readonly unfit: ReadonlySet<string>;
  /** By prefix. */
  readonly takeovers: ReadonlyMap<string, RouteTakeover>;
}

/** Ports of a host that the workloads of a network may use. */
export interface OpenPorts {
  /** The protocol of all ports in the range. */
  readonly protocol: "tcp" | "udp";
  /** 1 … 65535. */
  readonly first: number;
  /** Must not be less than `first`. */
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
