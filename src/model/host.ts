import type { Id, JsonObject, MacText } from "../base/mod.ts";
import type { ClockSkew, Incarnation, PublishedPort } from "./cluster.ts";
import type { Fault } from "./fault.ts";
import type { HostInterface } from "./host_interface.ts";
import type { PeerFault } from "./pair_check.ts";
import type { NodeAddresses, ReportedIpsec, UnguardedNetworks } from "./protocol.ts";
import type { HostTarget } from "./routes.ts";
import type { NamedPath } from "./sites.ts";

/** Directories of an agent. */
export interface Directories {
  /** For files that survive a reboot: `/var/lib/agent`. */
  readonly stateDir: string;
  /** For files that do not: `/run/agent`. */
  readonly runDir: string;
}

/** RFC 3339 in UTC with milliseconds: `2026-01-31T12:00:00.000Z`. */
export type Timestamp = string;

/** One network of an {@linkcode AttachmentRequest}. */
export interface AttachmentNetworkRequest {
  /** Id or name. */
  readonly network: string;
  /** By default the lowest free address of the network. */
  readonly ip?: string | undefined;
  /** By default it is derived from the IP address. */
  readonly mac?: string | undefined;
  /** Name of the interface in the workload; by default the first free `ethN`. */
  readonly interface?: string | undefined;
}

/** A {@linkcode PublishedPort} as a client asks for it. */
export interface PublishRequest {
  /** `host` by default. */
  readonly mode?: "host" | "ingress" | undefined;
  /** `tcp` by default. */
  readonly protocol?: "tcp" | "udp" | undefined;
  /** Address of the host; by default all IPv4 addresses. `::` means all IPv6 addresses. */
  readonly hostAddress?: string | undefined;
  /** 1 … 65535. */
  readonly hostPort: number;
  /** Port of the workload, 1 … 65535. */
  readonly port: number;
}

/** Body of `POST /v1/attachments`. Exactly one of `netns`, `pid` and `handover`. */
export interface AttachmentRequest {
  /** Path of a network namespace on this host: `/run/netns/web`. Give one of `netns`, `pid` and `handover`. */
  readonly netns?: string | undefined;
  /** Pid of a process on this host, whose network namespace is attached. */
  readonly pid?: number | undefined;
  /**
   * The interfaces are created in the host's namespace, down and without an address. The client moves them into its
   * workload and sets them up. The attachment ends with them, and has no egress.
   */
  readonly handover?: true | undefined;
  /**
   * Marks the workload as a container: 1 to 512 characters by which its runtime finds the attachment again. A
   * reboot ends such an attachment. The runtime, not the agent, keeps other programs from its published ports.
   */
  readonly container?: string | undefined;
  /**
   * The workload may run in a sandbox with its own network stack, such as gVisor. `gw0` then has the workload's addresses too,
   * and the agent does not restore addresses that the sandbox takes.
   */
  readonly sandboxed?: boolean | undefined;
  /** 1 … 16 networks, attached atomically. */
  readonly networks: readonly AttachmentNetworkRequest[];
  /** Name of the endpoint on each network. */
  readonly name?: string | undefined;
  /** Additional names of the endpoint on the first network, at most 8. */
  readonly aliases?: readonly string[] | undefined;
  /** Ports of this host that forward to the endpoint on the first network, at most 256. */
  readonly publish?: readonly PublishRequest[] | undefined;
  /**
   * The response stays open as a lease. Its first line is the attachment; no further data follows. The lease
   * ends when either side ends the response.
   */
  readonly lease?: boolean | undefined;
}

/** A request for an attachment, from a client of the host's socket. */
export interface AttachRequest {
  /** The client's body, validated. */
  readonly request: AttachmentRequest;
  /**
   * Recognizes a retry. With the same body hash it returns the same attachment, and makes nothing; with a
   * different one it fails with `request-reused`. The creation of the endpoints passes the id on to the leader.
   */
  readonly requestId: string;
  /** Whether the id is the client's `Idempotency-Key`, or was drawn for this attempt. */
  readonly origin: "client" | "drawn";
  /** The workload gets a new endpoint, even if one of its name is reserved on this host. */
  readonly ignoresReserved?: boolean;
  /** Digest of method, path and body as the client sent them. */
  readonly bodyHash: string;
  /**
   * Aborts when the client has disconnected: an unfinished attachment is then undone. Ignore it once the
   * attachment is made, because it may abort after every answer.
   */
  readonly signal: AbortSignal;
}

/** One interface of an attachment. */
export interface AttachmentInterface {
  /** Its endpoint. */
  readonly endpointId: Id;
  /** Its network. */
  readonly networkId: Id;
  /** Name of that network. */
  readonly networkName: string;
  /** Its name in the workload's namespace; null while the namespace does not exist. */
  readonly interface: string | null;
  /** Address without a length. */
  readonly ip: string;
  /** Prefix length of the network's subnet. */
  readonly prefixLength: number;
  /** Its IPv6 address, in a /64. Absent: the network has only IPv4. */
  readonly ip6?: string;
  /** Six pairs of digits. */
  readonly mac: MacText;
  /** Maximum packet size, IP header included. */
  readonly mtuBytes: number;
}

/** What a runtime says later about an interface that was handed over to it. */
export type HandoverClaim = Pick<Attachment, "netns"> & { readonly container: string };

/** Name servers of a workload, as in its `resolv.conf`. */
export interface WorkloadDns {
  /** IP addresses, in the order in which they are asked. */
  readonly nameservers: readonly string[];
  /** Domains that are tried for short names: that of workloads, then those of the host. An older agent has none. */
  readonly search?: readonly string[] | undefined;
  /** `ndots:0`, … */
  readonly options: readonly string[];
}

/** A workload of this host, attached to one or several networks. */
export interface Attachment {
  /** For its whole life. */
  readonly id: Id;
  /** Path of the namespace, if the request had one. */
  readonly netns: string | null;
  /** Process whose namespace it is, if the request had one. */
  readonly pid: number | null;
  /** What its runtime calls it; null: the workload is not a container. */
  readonly container: string | null;
  /** The same for all attachments of one workload. A container's is the ID from its runtime, as soon as the agent knows that. */
  readonly workloadId?: string | undefined;
  /** Name of the endpoint on each network. */
  readonly name: string | null;
  /** Further names of the endpoint on the first network. */
  readonly aliases: readonly string[];
  /** Ports of this host that forward to the workload. */
  readonly ports: readonly PublishedPort[];
  /** What the workload needs in its `resolv.conf` to find others by name. */
  readonly dns: WorkloadDns;
  /** Whether it was made with a lease, an open response. */
  readonly lease: boolean;
  /** In the order of the request. */
  readonly interfaces: readonly AttachmentInterface[];
  /** Whether it connects its networks: it is on several, and its namespace forwards packets. */
  readonly joinsNetworks: boolean;
  /** By the clock of the host. */
  readonly createdAt: Timestamp;
}

/** What a manager knows of itself and of the other managers, even when it cannot reach them. */
export interface OwnManager {
  /** Its role in Raft. */
  readonly role: "leader" | "follower" | "candidate";
  /** The newest term that it knows. */
  readonly term: number;
  /** The leader, as far as it knows. */
  readonly leaderId: Id | null;
  /** Index of the last entry in its log. */
  readonly lastIndex: number;
  /** Index up to which entries are committed, as far as it knows. */
  readonly commitIndex: number;
  /** Index up to which entries are applied to its state. */
  readonly appliedIndex: number;
  /** Managers that vote. */
  readonly voters: readonly Id[];
  /** Managers that receive the log but do not vote yet. */
  readonly learners: readonly Id[];
}

/** What Docker has of the cluster's networks on this host. */
export interface DockerStatus {
  /** Names of the networks that containers can use, ordered. */
  readonly networks: readonly string[];
  /** What is wrong and what to do, one line each. */
  readonly problems: readonly string[];
  /** The same for names of containers that may surprise. They fail no command. Absent: there are none. */
  readonly warnings?: readonly string[];
  /** The same problems, each with a code. Absent: there are none, or the agent is older than 0.10.0. */
  readonly faults?: readonly DockerFault[];
}

/** One problem that Docker has with the cluster's networks. */
export interface DockerFault {
  /** Its kind, such as `container-network-dropped`. Later versions add codes. */
  readonly code: string;
  /** The names of the containers that have it. Empty if it concerns a network or the host. */
  readonly containers: readonly string[];
  /** Its line in `problems`. */
  readonly problem: string;
}

/** The host's end of a container's interface on one of Docker's bridges. */
export interface ContainerPort {
  /** The name of the bridge. */
  readonly bridge: string;
  /** Whether the agent took it down when the host was removed from its cluster. */
  readonly isCutOff: boolean;
}

/** What an agent can run out of. */
export interface HostResources {
  /** Its directories, and the room in their file systems. */
  readonly directories: readonly {
    /** `state`: for files that survive a reboot. `run`: for those that do not. */
    readonly purpose: "state" | "run";
    /** Absolute. */
    readonly path: string;
    /** Room that is left in its file system. */
    readonly freeBytes: number;
  }[];
  /** Number of its open descriptors. */
  readonly openFiles: number;
  /** Its soft `RLIMIT_NOFILE`. */
  readonly maxOpenFiles: number;
}

/** Addresses that a person has chosen for a host. */
export interface AddressChoice {
  /** Control address, with or without a port. */
  readonly advertise?: string | undefined;
  /** Underlay address of the VXLAN devices. */
  readonly vtep?: string | undefined;
}

/** Answer of `POST /v1/self/addresses`: the addresses of this host from now on. */
export interface AdvertisedAddresses extends NodeAddresses {
  /** False when no leader has answered: the host tells the next one. */
  readonly confirmed: boolean;
}

/** Answer of `GET /v1/self`: the state of this host. It needs no manager. */
export interface HostStatus extends ClockSkew {
  /** This node. */
  readonly nodeId: Id;
  /** Its cluster. */
  readonly clusterId: Id;
  /**
   * The cluster's incarnation. Each recovery and each restore begins a new one, with the next generation. Null until
   * the host has heard it from the leader.
   */
  readonly incarnation: Incarnation | null;
  /** The role in its certificate. */
  readonly role: "manager" | "worker";
  /** As the cluster knows it. */
  readonly hostname: string;
  /** Version of the running agent. */
  readonly agentVersion: string;
  /** `192.0.2.1:7443`; a manager listens there. */
  readonly controlAddress: string;
  /** Underlay address of the VXLAN devices. */
  readonly vtepAddress: string;
  /** Its site. Absent in the answer of an older agent. */
  readonly site?: string | undefined;
  /** `ok`, or why this host cannot have encrypted networks and what to install. */
  readonly encryption: string;
  /** `ok`, or why this host cannot have published ports and egress, and what to do. */
  readonly gateway: string;
  /** Whether the stream from the leader is up. */
  readonly connected: boolean;
  /** `192.0.2.1:7443`; null when the leader is not known. */
  readonly leaderAddress: string | null;
  /** The HTTP proxy through which it dials managers. Absent: it has none. */
  readonly proxy?: ProxyStatus | undefined;
  /** Present when there is no contact because a manager's certificate is not valid by this host's clock. */
  readonly datesRefused?: true;
  /** Whether a second manager confirms the leader, if this host knows one. Absent without contact. */
  readonly leaderConfirmed?: boolean | undefined;
  /** Since when the host is offline and uses its last desired state, at the earliest since the agent's start. Absent: it does not. */
  readonly aloneSince?: Timestamp | undefined;
  /** The networks on which it keeps spare endpoints, ordered by name. Absent: none. */
  readonly spares?: readonly SpareCount[] | undefined;
  /** When the certificate expires; it is renewed before that. */
  readonly certificateNotAfter: Timestamp;
  /** Digest of the desired state that the kernel has; null before the first one. */
  readonly applied: string | null;
  /**
   * Whether the kernel has all of the newest desired state, and nothing is known that keeps it from a peer. While changes come
   * without a pause, a recent desired state is enough.
   */
  readonly ready: boolean;
  /** All that this host knows to be wrong, at most 32 faults. Absent in the answer of an older agent. */
  readonly hostFaults?: readonly Fault[] | undefined;
  /** The reason of the most serious fault that keeps this host from doing what the cluster wants. */
  readonly lastError: string | null;
  /** Present, and equal to `lastError`, when the cluster does not know this machine at its present address. */
  readonly addressFault?: string | undefined;
  /** Null when this host is not a manager, or has lost the data that it needs to be one. */
  readonly manager: OwnManager | null;
  /** Faults between this host and others, one line each, as last received from the leader. */
  readonly faults: readonly PeerFault[];
  /** Up to three networks on which this host has no recent check result. Absent: none, or the leader is older. */
  readonly uncheckedNetworks?: readonly string[] | undefined;
  /** Its paths to hosts of other sites. Absent: the cluster has one site. */
  readonly paths?: readonly NamedPath[] | undefined;
  /** Packets that IPsec has carried and refused; null when this host is on no encrypted network. */
  readonly ipsec: ReportedIpsec | null;
  /** Networks that are on this host although its kernel cannot guard them. */
  readonly unguarded: readonly UnguardedNetworks[];
  /** The host's own interfaces on networks. Absent in the answer of an older agent. */
  readonly interfaces?: readonly HostInterface[] | undefined;
  /** Absent unless `agent docker enable` was run on this host. */
  readonly docker?: DockerStatus | undefined;
  /** Why the disk keeps this manager from working as one, and what to do; absent when it does not. */
  readonly managerFault?: string | undefined;
  /** Why nothing listens at the address of `agent run --metrics`; absent when all is well. */
  readonly metricsFault?: string | undefined;
  /** Absent when they cannot be read. */
  readonly resources?: HostResources | undefined;
  /** Counters of each part of the agent, for debugging. */
  readonly counters: JsonObject;
}

/** A host's HTTP proxy. Its password is never shown. */
export interface ProxyStatus {
  /** `proxy.example.com:3128`. */
  readonly address: string;
  /** The user whose password the host sends; null: none. */
  readonly user: string | null;
  /** What the proxy did in place of the last connection, such as `gives no answer`; null: nothing is known to be wrong. */
  readonly problem: string | null;
  /** Whether it has refused the password. The host then tries that only after long pauses. */
  readonly passwordRefused: boolean;
}

/** Device and inode of the kernel's file for a network namespace: equal for all its descriptors and paths. */
export interface NamespaceIdentity {
  /** `st_dev` of nsfs. */
  readonly device: number;
  /** `st_ino`, the number in `net:[4026531840]`. The kernel reuses it after the namespace has ended. */
  readonly inode: number;
}

/** Where a workload is: a file that stands for its network namespace, one of its processes, or the host itself. */
export type WorkloadTarget =
  | HostTarget
  | { readonly kind: "path"; readonly path: string }
  /** A runtime moves the interface into the workload. `path` is its namespace, once the runtime has named it. */
  | { readonly kind: "handover"; readonly path: string | null }
  | {
    readonly kind: "pid";
    readonly pid: number;
    /** When it started, in clock ticks since boot: tells the process from a later one with the same pid. */
    readonly startTicks: number;
  };

/** An endpoint of this host, and the workload that it is attached to. Only this host knows the workload. */
export interface LocalEndpoint {
  /** The endpoint. */
  readonly endpointId: Id;
  /** Its network. */
  readonly networkId: Id;
  /** The workload. */
  readonly target: WorkloadTarget;
  /** Name of the interface in the workload, or with which it is handed over. */
  readonly interfaceName: string;
  /** Whether a container runtime has made the workload. */
  readonly isContainer?: boolean;
  /** As {@linkcode AttachmentRequest.sandboxed}. */
  readonly isSandboxed?: true;
  /** True if it is the endpoint behind which the network's laptops and phones are. */
  readonly servesDevices?: true;
}

/** What a person allows when they name a manager for this host. */
export interface FollowOptions {
  /** Whether to follow a manager of an earlier generation, too. */
  readonly force: boolean;
  /** Pin of a root, base32. The host takes that manager's roots in the place of its own. */
  readonly root?: string | undefined;
}

/** The spare endpoints that a host has on one network. */
export interface SpareCount {
  /** Its name. */
  readonly network: string;
  /** Number of those that no workload has. */
  readonly free: number;
  /** Number that the network asks for. */
  readonly wanted: number;
}

/** The kinds of things that would not work on a host without its managers. */
export type OfflineRiskCode =
  /** The setting `work-alone` is off. */
  | "switched-off"
  /** The host has no copy of its projection. The item is the reason. */
  | "no-projection"
  /** The state directory is on an overlay file system. */
  | "overlay-root"
  /** The cluster's format level has no kept places. */
  | "no-kept-places"
  /** These workloads have nothing that tells them from others. */
  | "nameless"
  /** At a boot with a leader, these containers of Docker before version 29 get new endpoints. */
  | "new-addresses"
  /** These networks have no free spare on this host. */
  | "no-spares"
  /** After an orderly stop, only this host would serve these ingress ports. */
  | "local-ingress"
  /** These names lead only to hosts of other sites. */
  | "far-names"
  /** The peers at these addresses do not answer on the UDP control port. */
  | "silent-peers";

/** One thing that would not work. */
export interface OfflineRisk {
  /** Its kind, such as `no-spares`. Later versions add codes. */
  readonly code: string;
  /** The workloads, networks, ports, names or addresses that it concerns. */
  readonly items: readonly string[];
}

/** What a host would have after a boot without its managers. */
export interface OfflineOutlook {
  /** The running and the stopped workloads that have a place on this host. */
  readonly workloads: readonly string[];
  /** What would not work. */
  readonly risks: readonly OfflineRisk[];
}

/** What Docker has given a container on its bridge `docker_gwbridge`. */
export interface BridgeAddresses {
  /** In lower case: `02:42:ac:12:00:02`. */
  readonly mac: string;
  /** Without prefix lengths. The bridge has IPv6 only if an administrator has created it so. */
  readonly ips: readonly string[];
}
