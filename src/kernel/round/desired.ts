import type { Id, MacText, Table } from "../../base/mod.ts";
import type {
  DefaultAction,
  Multicast,
  NamedDevice,
  OpenPorts,
  OperatorConnectionLimits,
  ProjectedEndpoint,
  ProjectedOptions,
  ProjectedRoute,
  ProjectedRules,
  ProjectedTunnel,
  Switchover,
  WorkloadTarget,
} from "../../model/mod.ts";
import type { Reach } from "../../protocol/mod.ts";
import type { DesiredBorder } from "./desired_border.ts";
import type { DesiredGateway } from "../gateway/mod.ts";
import type { DesiredIpsec, IpsecNetwork } from "../ipsec/mod.ts";
import type { DesiredBalancer } from "./desired_balancer.ts";
import type { Mtus } from "./mtus.ts";

/** An endpoint on another host. */
export interface RemoteEndpoint {
  /** Its address in the network. */
  readonly ip: string;
  /** Absent: the network has only IPv4. */
  readonly ip6?: string;
  /** Its Ethernet address. */
  readonly mac: MacText;
  /** Address of its host: the underlay's, or the far one. */
  readonly vtepAddress: string;
}

/** All that this host should have in its kernel. */
export interface Desired extends DesiredIpsec {
  /** Ordered by id. */
  readonly networks: readonly DesiredNetwork[];
  /** In the order in which interfaces are made: `eth0` is the first that was requested. */
  readonly endpoints: readonly DesiredEndpoint[];
  /** For those of the endpoints that have a way out or published ports. */
  readonly gateway: DesiredGateway;
  /** Absent: all its networks allow all egress and ingress. */
  readonly border?: DesiredBorder;
  /** The name of the bridge of Docker's network `docker_gwbridge`. Absent: it has the network's name. */
  readonly dockerBridge?: string;
  /** Those of the endpoints that are the host's own. Absent: none. */
  readonly hostInterfaces?: readonly DesiredInterface[];
  /** No packet with one of their addresses leaves the host. */
  readonly subnets: DesiredSubnets;
  /** The transit keys with the hosts of this site. Absent: no port of every host needs them. */
  readonly transit?: IpsecNetwork;
  /** The transit keys without peers. This host reports on them even if it has no use for them. */
  readonly heldTransit?: IpsecNetwork;
  /** Absent: this host can reach no host of a different site. */
  readonly far?: DesiredFar;
  /** Absent: this host is no device host. */
  readonly deviceTunnels?: readonly DesiredDeviceTunnel[];
}

/** The WireGuard tunnel of a network's laptops and phones. */
export interface DesiredDeviceTunnel extends ProjectedTunnel {
  readonly networkName: string;
  /** The name of its namespace. */
  readonly namespace: string;
  /** The address of the network's name server. */
  readonly nameServer: string;
}

/**
 * The far side of this host. As IPsec sees it, the host and its peers have their far addresses. Its networks are the
 * encrypted ones with a holder in a different site, and the transit keys.
 */
export interface DesiredFar extends DesiredIpsec {
  /** MTU of the carrier. */
  readonly mtuBytes: number;
  /** True when paths may be over IPv6. */
  readonly hasIpv6?: boolean;
  /** Whether the outer header carries the inner DSCP. Absent: no. */
  readonly copiesDscp?: boolean;
  /** Whether it passes on ESP between other hosts. */
  readonly isRelay: boolean;
}

/** The second VXLAN device of a network, for its endpoints in other sites. */
export interface FarDevice {
  /** UDP port, for sending too: the network's own if it is encrypted, else that of the transit keys. */
  readonly port: number;
  /** Far address of this host. */
  readonly vtepAddress: string;
  /** Ordered by id. */
  readonly remotes: Table<RemoteEndpoint>;
  /** Maximum size of a packet that passes in one piece. Absent: the network's MTU. */
  readonly wholeBytes?: number;
}

/** The subnets of the cluster's networks, as far as this host knows them. */
export interface DesiredSubnets {
  /** Disjoint. */
  readonly prefixes: readonly string[];
  /** The same of IPv6. No member has an address in them. Absent: none. */
  readonly prefixes6?: readonly string[];
  /** Underlay addresses of members that lie in them. */
  readonly memberAddresses: readonly string[];
  /** Those of them that are LANs behind hosts. It is no fault if a host has a route of its own to one. Absent: none. */
  readonly lans?: readonly string[];
  /** Those of them that are routes, and no subnets. A container runtime may put a bridge there. Absent: none. */
  readonly routed?: readonly string[];
  /** The LANs behind this host. For them, a summary route is a route of its own. Absent: none. */
  readonly routedHere?: readonly string[];
  /** The LANs of `routedHere` that have a fixed source. For them, a default route counts, too. Absent: none. */
  readonly withSource?: readonly string[];
  /** Further prefixes that are closed only to its containers. Absent: none. */
  readonly forwarded?: readonly string[];
}

/** A network on which this host has an endpoint. */
export interface DesiredNetwork extends IpsecNetwork, ProjectedOptions {
  /** Absent: no limited operator has set a connection limit. */
  readonly operatorConnectionLimits?: OperatorConnectionLimits;
  /** VXLAN network identifier. */
  readonly vni: number;
  /** Underlay address of this host. */
  readonly vtepAddress: string;
  /** The largest packet of a workload. */
  readonly mtuBytes: number;
  /** Where this host's agent answers the names that the network's workloads ask for. */
  readonly nameServer: NameServerAddress;
  /** Present while it becomes encrypted. `port` and `encryption` are then those that it will have. */
  readonly switchover?: Pick<Switchover, "step" | "vni"> & { readonly plainPort: number };
  /** Absent: it is open. */
  readonly rules?: DesiredRules;
  /** Absent: it has no connection log. */
  readonly connectionLog?: DesiredLog;
  /** Absent: it has no services. */
  readonly balancer?: DesiredBalancer;
  /** Endpoints on other hosts of this site, ordered by id. */
  readonly remotes: Table<RemoteEndpoint>;
  /** Absent: it has no endpoint in a different site. */
  readonly far?: FarDevice;
  /** The prefixes of its routes, without those of pods. Absent: none. */
  readonly routed?: readonly string[];
  /** The real prefixes of its mapped routes in this site. Absent: none. */
  readonly realPrefixes?: readonly string[];
  /** Present when peers may watch this host, because endpoints of the network stand in for each other. */
  readonly answersEchoes?: true;
  /** Whether the outer header carries the inner DSCP. Absent: no. */
  readonly copiesDscp?: boolean;
  /** Which host may send with which of its addresses. */
  readonly grants: DesiredGrants;
}

/** What a host needs to name the ends of a network's connections. */
export interface DesiredLog {
  /** The limited operator whose quota the log uses. */
  readonly operatorId?: Id | undefined;
  readonly action: DefaultAction;
  readonly prefixes: Pick<ProjectedOptions, "subnet6" | "addedSubnets"> & {
    readonly subnet: string;
    readonly routed: readonly string[];
  };
  readonly endpoints: Table<ProjectedEndpoint>;
  readonly devices: Table<NamedDevice>;
  /** Their virtual IPs. The id of a service is its name. */
  readonly services: Table<{ readonly id: string; readonly ip: string }>;
}

/** The addresses of a network that have an owner. Each member may send with the subnet's other addresses. */
export interface DesiredGrants extends Pick<ProjectedOptions, "addedSubnets"> {
  readonly subnet: string;
  /** Absent: this host has only IPv4 on the network. */
  readonly subnet6?: string | undefined;
  readonly addresses: Table<GrantedAddress>;
  /** Of routes and pods, once for each router on a different host. */
  readonly prefixes: readonly { readonly prefix: string; readonly sender: GrantedHost }[];
}

/** An IPv4 address and a MAC address. The IPv6 addresses follow from them. */
export interface GrantedAddress {
  readonly ip: string;
  readonly mac: MacText;
  /** Null: no other host may send with it. */
  readonly sender: GrantedHost | null;
  /** Present when its workload has stopped, as far as this host knows. */
  readonly isStopped?: true;
}

/** A different host of a network. */
export interface GrantedHost extends Reach {
  readonly nodeId: Id;
  /** For people: its hostname, or else its underlay address. */
  readonly name: string;
}

/** The rules of a network, with all that a host needs to find the addresses of their ends. */
export interface DesiredRules extends ProjectedRules {
  /** This host's node. */
  readonly nodeId: Id;
  readonly subnet: string;
  /** Absent: the network has only IPv4. */
  readonly subnet6?: string | undefined;
  /** Whether the network has a balancer. */
  readonly hasServices?: true;
  /** All of the network, ordered by id. */
  readonly endpoints: Table<ProjectedEndpoint>;
}

/**
 * The addresses of a network's bridge. They are the same on every host, so each host answers its own workloads,
 * also those that come from a different host.
 */
export interface NameServerAddress {
  /** The first address of the subnet, which no endpoint gets. */
  readonly ip: string;
  /** Length of the subnet's prefix. */
  readonly prefixLength: number;
  /** The default MAC address of that IP address, which no endpoint can ask for. */
  readonly mac: MacText;
}

/** An endpoint of this host with what it is attached to. */
export interface DesiredEndpoint extends Mtus {
  /** Its id in the cluster's state. */
  readonly id: Id;
  /** What people call the workload: its name, or else its first alias. */
  readonly name?: string;
  /** The network it is on. */
  readonly networkId: Id;
  /** Its address in the network. */
  readonly ip: string;
  /** Length of the subnet's prefix. */
  readonly prefixLength: number;
  /** Its address in the network's /64. Absent: the network has only IPv4. */
  readonly ip6?: string;
  /** Docker has not told the container's settings yet. They come with the alias that is its id. */
  readonly mayDeclineIpv6?: true;
  /** Its network has IPv6, and its workload wants none. */
  readonly declinesIpv6?: true;
  /** The network's. */
  readonly multicast?: Multicast;
  /** Its Ethernet address. */
  readonly mac: MacText;
  /** The network's. */
  readonly nameServer: NameServerAddress;
  /** The workload. */
  readonly target: WorkloadTarget;
  /** Name of the interface in the workload; null: the first free `ethN`. */
  readonly interfaceName: string | null;
  /** Whether a container runtime has made the workload. */
  readonly isContainer?: boolean;
  /** True when a sandbox with its own network stack may take its addresses. */
  readonly isSandboxed?: true;
  /** True when its network gives it no egress. */
  readonly isInternal?: true;
  /** The network's routes that lead to other endpoints, and those for multicast. Absent: none. */
  readonly routes?: readonly DesiredRoute[];
  /** The network's routes that lead to this endpoint. It may send from their prefixes. Absent: none. */
  readonly behind?: readonly ProjectedRoute[];
}

/** A route on an endpoint's interface. */
export interface DesiredRoute {
  /** `192.168.7.0/24`. */
  readonly prefix: string;
  /** Address of the endpoint behind which it lies. Absent: it is on the link, as groups are. */
  readonly via?: string;
  /** Absent: the MTU of the link applies. */
  readonly mtuBytes?: number;
}

/** The host's own interface on a network. */
export interface DesiredInterface extends Pick<ProjectedOptions, "addedSubnets"> {
  readonly endpointId: Id;
  readonly networkId: Id;
  /** Its name in the host's namespace. */
  readonly name: string;
  /** The host's address in the network. */
  readonly ip: string;
  /** The network's. */
  readonly subnet: string;
  /** The host's IPv6 address, and the network's prefix. Absent: the network has only IPv4. */
  readonly ipv6?: { readonly ip: string; readonly subnet: string };
  readonly openPorts: readonly OpenPorts[];
  /** The network's subnet, routes and pod range. */
  readonly prefixes: readonly string[];
  /** The routes by this link. */
  readonly routes: readonly DesiredRoute[];
  /** The prefixes that this host routes for the network. */
  readonly lans: readonly HostLan[];
  /** Null: the host is no node of Kubernetes on this network. */
  readonly pods: HostPods | null;
}

/** A LAN behind this host. */
export interface HostLan {
  /** The addresses that its machines have. */
  readonly prefix: string;
  /** The addresses by which the network knows them. Absent: the same. */
  readonly mapped?: string;
  /** False: connections from the network get the host's address on the LAN. */
  readonly keepsSource: boolean;
  /** The address that they get instead. Then the LAN can only answer. Absent: it has no fixed source. */
  readonly source?: string;
  /** The host does not have that address now, so nothing is forwarded. */
  readonly lacksSource?: true;
}

/** The pods on this host's bridge. */
export interface HostPods {
  /** This node's part of the pod range. */
  readonly prefix: string;
  readonly podRange: string;
  readonly serviceRange: string;
  /** Whether they may begin connections to the outside. */
  readonly hasWayOut: boolean;
  /** The link-local addresses that a manager has opened to them. Absent: none. */
  readonly linkLocal?: readonly string[];
  /** The setting of that name. Absent: it is empty. */
  readonly openMetadata?: readonly string[];
  /** The real prefixes of the network's mapped routes in this site. Absent: none. */
  readonly realPrefixes?: readonly string[];
}
