import type { Bytes, Cancel, Id, IpAddress, SocketAddress } from "../base/mod.ts";
import type { BootKeyPair } from "../lib/esp/mod.ts";
import type {
  AttachmentRequest,
  CertifyReply,
  CertifyRequest,
  ContainerPort,
  DeviceStatus,
  EncryptionStatus,
  EndpointNames,
  HostInterface,
  KnownFault,
  LocalEndpoint,
  MachineChange,
  NodeAddresses,
  PeerPath,
  PortOrder,
  ProjectedDevice,
  ProjectedEndpoint,
  Projection,
  PublishedPort,
  ReportReply,
  RuleCounts,
  UnguardedNetworks,
  WorkloadIdentity,
  WorkloadTarget,
  WornKey,
} from "../model/mod.ts";

/** A projection as a leader has sent it. No value has `form`: it only lets the compiler tell the two forms apart. */
export type LeaderProjection = Projection & { readonly form?: "leader" };

/** A projection with what this host and its peers have said. It is never stored, and proves nothing about the leader. */
export type MergedProjection = Projection & { readonly form?: "merged" };

/** The names and ports under which a workload runs. */
export interface PlaceUse extends EndpointNames {
  readonly ports: readonly PublishedPort[];
}

/** Which workload runs on an endpoint. */
export type PlaceOccupant = WorkloadIdentity & Pick<ProjectedEndpoint, "predecessorId">;

/** What this host does with its endpoints. Null: its workload has stopped. One that is missing is as the leader says. */
export type PlaceUses = ReadonlyMap<Id, (PlaceUse & PlaceOccupant) | null>;

/** Whether this host has a leader. */
export interface ConnectionState {
  /** Whether the stream from the leader is up. */
  readonly isConnected: boolean;
  /** Whether the stream is down, and the host may go on with its last projection. */
  readonly isCutOff: boolean;
  /** Whether that has lasted longer than an election. */
  readonly isOffline: boolean;
  /** Resolves when a new process has a projection, or knows that only a leader can bring one. */
  untilDecided(signal: AbortSignal): Promise<void>;
}

/** The cluster's format level, which the leader names in its answers to reports. */
export interface LevelSource {
  readonly level: number;
  readonly knowsLevel: boolean;
  /** Sends a report now; resolves when it was accepted or has failed. */
  send(): Promise<void>;
}

/** Small files of the node, named relative to the state directory. */
export interface NodeFiles {
  /** The file's bytes, or null when there is none. */
  read(name: string): Bytes | null;
  /** Replaces the file; durable when it returns. Only its owner may read it. */
  write(name: string, bytes: Uint8Array): void;
  /** Does nothing if the file does not exist. */
  remove(name: string): void;
}

/**
 * Small files of the run directory, which is in memory: a reboot removes them. Only their owner may read
 * them.
 */
export interface RunFiles {
  /** The file's bytes, or null when there is none. */
  read(name: string): Bytes | null;
  /** Length of the file in bytes, or null when there is none. */
  size(name: string): number | null;
  /** Replaces the file atomically. Creates the file and its directory if needed. */
  replace(name: string, bytes: Uint8Array): void;
  /**
   * Appends to a file that is `length` bytes long now. Once this returns, the data survives a kill of this
   * process.
   *
   * @returns `other-file` if the file has a different length or does not exist: then nothing was written
   * @throws if the write fails; part of the data may be in the file
   */
  append(name: string, bytes: Uint8Array, length: number): "appended" | "other-file";
  /** Does nothing if the file does not exist. */
  remove(name: string): void;
}

/**
 * One network namespace of one boot, as text: the boot id and the kernel's cookie for the namespace. The
 * kernel reuses inode numbers, but never a cookie.
 */
export type NamespaceKey = string;

/** A workload that was found on this host. */
export interface LocatedWorkload {
  /** As the client named it. */
  readonly target: WorkloadTarget;
  /** Its network namespace. For a handover it has only the boot, and for the host itself it is `host`. */
  readonly namespace: NamespaceKey;
}

/** The host's workloads: processes in network namespaces. */
export interface Workloads {
  /**
   * Finds the workload, and keeps track of its namespace until {@linkcode Workloads.release}.
   *
   * @throws an error with code `invalid-value` and the field at fault when there is no such
   * workload, or its namespace is the host's own or a sandbox of the agent
   */
  locate(
    wanted: Pick<AttachmentRequest, "netns" | "pid" | "handover">,
  ): LocatedWorkload;
  /** As {@linkcode Workloads.locate} after a restart; null when that workload is gone. */
  adopt(workload: LocatedWorkload): LocatedWorkload | null;
  /** Whether it was located since the host has booted. */
  isOfThisBoot(workload: LocatedWorkload): boolean;
  /** Ends what `locate` or `adopt` began. Call it once for each of their calls. */
  release(workload: LocatedWorkload): void;
  /** Names of the interfaces that are in the workload now; none when it is gone. */
  interfaceNames(workload: LocatedWorkload): readonly string[];
  /** Whether the workload's namespace forwards packets from one interface to a different one. */
  forwards(workload: LocatedWorkload): boolean;
  /** Calls `callback` once, asynchronously, when the namespace has no process left or is gone. */
  onEmpty(workload: LocatedWorkload, callback: () => void): Cancel;
}

/** State of the data plane in the kernel. */
export interface OverlayStatus {
  /** Digest of the projection that the kernel has in full, or null. */
  readonly applied: string | null;
  /** Endpoints whose interface is in their workload. */
  readonly attached: ReadonlySet<Id>;
  /** Endpoints whose workload is gone. */
  readonly gone: ReadonlySet<Id>;
  /** Why the kernel does not have all that it should: an error message for each endpoint or network. */
  readonly problems: ReadonlyMap<Id, string>;
  /** By network. Networks that this host has left are included while the kernel still has SAs of them. */
  readonly encryption: ReadonlyMap<Id, EncryptionStatus>;
  /** The keys that have to be replaced. Absent: none. */
  readonly wornKeys?: readonly WornKey[];
  /** Networks that are on this host although its kernel cannot guard them. */
  readonly unguarded: readonly UnguardedNetworks[];
  /** All that is wrong, the problems included. */
  readonly faults: readonly KnownFault[];
  /** `ok`, or why this host cannot have published ports and a way out, and what to do; null before the first look. */
  readonly gateway: string | null;
  /** The boot key of the SAs in `encryption`; null when no boot key was usable. */
  readonly bootKey: BootKeyPair | null;
  /** The projection that `encryption` is about. Absent before the first one. */
  readonly projection?: Projection;
  /** The kernel has no IPv6, so no interface has an address of it. */
  readonly lacksIpv6?: true;
}

/**
 * The manager in this process, while there is one. Once its certificate has expired, no manager accepts its
 * connections, not even itself. The only manager of a cluster must therefore certify itself without a
 * connection.
 */
export interface OwnLeader {
  /** Rejects while this process does not lead. */
  certify(request: CertifyRequest): Promise<CertifyReply>;
  /** Whether this process leads. */
  leads(): boolean;
  /** The leader's answer to a request of this host's root; null: this process does not lead. */
  fetch(request: Request): Promise<Response | null>;
}

/** The data plane of this host. */
export interface Overlay {
  /** Absent: it has no tunnels for laptops and phones. */
  readonly devices?: {
    load(): Promise<DeviceKernel>;
    /** The leader has just sent its time. */
    noteLeaderTime(timeMs: number): void;
    /** Whether the kernel has a tunnel that this projection lacks. */
    hasStrayTunnel(projection: Projection): boolean;
  };
  /** Sets what the kernel should have. Returns at once; only the latest call counts. */
  setDesired(projection: MergedProjection, local: readonly LocalEndpoint[]): void;
  /** Resolves when the latest `setDesired` has been applied as far as possible. */
  settled(): Promise<OverlayStatus>;
  /** The newest status. */
  readonly status: OverlayStatus;
  /** The operations that are due now, one line each; does none of them. */
  plan(): Promise<readonly string[]>;
  /** What the rules of a network have counted here; null: the kernel has none of it. */
  ruleCounts(networkId: Id): Promise<RuleCounts | null>;
  /** Names the other programs that have a port of the host; absent or null: it is free, or the agent publishes it. */
  findPortHolder?(port: PortOrder["ports"][number]): string | null;
}

/** Gets a datagram, and the IP address that it came from. */
export type ControlListener = (datagram: Uint8Array, source: string) => void;

/** UDP between the control ports of hosts. No call throws. */
export interface ControlDatagrams {
  /** Listens in the family of this IP address, until it is cancelled. */
  listen(address: string, listener: ControlListener): Cancel;
  /** Sends from this host's VTEP address. The datagram may be lost. */
  send(datagram: Uint8Array, to: SocketAddress): void;
}

/** Where a peer's datagram has come from, and so where an answer goes. */
export interface DatagramSource {
  /** An IP address, in canonical text. */
  readonly address: string;
  /** Absent: it came to the control port, and the sender listens at its usual one. */
  readonly port?: number;
  /** This host's address at which it has arrived. */
  readonly local?: string;
}

/** Gets a datagram that may be a peer's. */
export type PeerListener = (datagram: Uint8Array, source: DatagramSource) => void;

/** UDP to hosts of other sites, which needs neither a key nor a relay. No call throws. */
export interface FarDatagrams {
  /** Null: none listens. */
  setListener(listener: PeerListener | null): void;
  /** For a node, it goes to each address at which that may be. The datagram may be lost. */
  send(datagram: Uint8Array, to: Id | DatagramSource): void;
}

/** What the search for paths to other sites goes by. */
export interface PathFacts {
  /** Null: the kernel's paths stay as they are. */
  readonly projection: Projection | null;
  /** The boot key that the projection names; null while it may not be used. */
  readonly pair: BootKeyPair | null;
}

/** This host's paths to hosts of other sites. */
export interface FarPaths {
  /** One for each far peer, and for each relay of a different site, ordered by node. Null: the cluster has one site. */
  list(): readonly PeerPath[] | null;
  /**
   * Treats these pairs as busy, so that they look for a direct path and measure their round trip. Other nodes are ignored.
   * Resolves when each has a direct path or has tried for one, after 2 s at most. Never rejects.
   */
  wake(nodeIds: readonly Id[]): Promise<void>;
}

/** Whether this machine is where the cluster knows the node. */
export interface AddressState {
  /** What the leader has to know of this machine; null: nothing. */
  readonly change: MachineChange | null;
  /** The VTEP address that this machine uses, confirmed or not; absent: that of the projection. */
  readonly vtepAddress?: string;
  /** Names a move that has not been confirmed, if the machine keeps its boot id through it. */
  readonly moveId?: Id | null;
  /** Why the other hosts cannot reach this one at the addresses that they know, and the remedy; or null. */
  fault(): string | null;
  /** The name of an interface with one of the addresses that is down or has no carrier; or null. */
  deadInterface(): string | null;
  /** The leader has answered a report with these addresses. */
  answered(
    reported: NodeAddresses,
    reply: Pick<ReportReply, "keepsOldAddresses" | "awaitsProof" | "objection">,
  ): void;
}

/** What workloads inherit from the host's `resolv.conf`. */
export interface HostDns {
  /** Domains that are tried for short names. */
  readonly search: readonly string[];
  /** `edns0`, `timeout:2`, … */
  readonly options: readonly string[];
}

/** Tells the host's resolver where the names of its networks are. */
export interface HostNames {
  /** Resolves when the resolver knows the present interfaces, as far as it can be told. Never rejects. */
  update(): Promise<void>;
  /** `ok`, or why the host's programs do not find the names of this network, and what to do. */
  verdictOf(link: Pick<HostInterface, "interface" | "networkName" | "nameServer">): string;
}

/**
 * Receives and sends at a UDP port of one address, whoever holds the port. It must get datagrams before the firewall: the
 * filter of plain networks drops all that is not from their members.
 */
export type TapPort = (
  port: { readonly address: IpAddress; readonly port: number; readonly magic: number },
  listener: (datagram: Bytes, from: SocketAddress) => void,
) => { send(datagram: Bytes, to: SocketAddress): boolean; close(): void };

/** One reading of the bytes that IPsec has carried between this host and each peer. */
export interface PeerCounts {
  /** When they were read, by the monotonic clock. */
  readonly atMs: number;
  /** One for each network and peer. */
  readonly peers: readonly {
    readonly networkId: Id;
    readonly nodeId: Id;
    readonly sentBytes: number;
    readonly receivedBytes: number;
  }[];
}

/** What one host's kernel shows of Docker's own networking. Each method may throw. */
export interface DockerKernel {
  /** The names of all bridges, ordered. */
  listBridges(): readonly string[];
  /** Whether the host may have Docker's NAT for a bridge. */
  hasMasquerade(bridge: string): boolean;
  /** Whether IPv4 forwarding is off for a bridge, or would be for a new one. */
  lacksForwarding(bridge: string): boolean;
  /** A firewall chain whose policy drops all connections from a bridge to the outside. */
  findDroppingChain(bridge: string): {
    readonly table: { readonly family: string; readonly name: string };
    readonly name: string;
  } | undefined;
  /** The bridge ports of the containers whose namespaces are at these paths. A namespace that is gone has no entry. */
  readPorts(paths: readonly string[]): ReadonlyMap<string, readonly ContainerPort[]>;
  /** Brings up the ports of a container that the host's removal has cut off. */
  restorePorts(path: string): void;
  /** Calls back when the NAT, the forwarding, the firewall or a port may have changed. */
  watch(onChange: () => void): Cancel;
}

/** A host whose answers show that this host's own line works. */
export interface LineWitness {
  /** Its node. */
  readonly nodeId: Id;
  /** `near`: it is in this host's site. */
  readonly side: "near" | "far";
  /** A count that grows with each answer. */
  readonly answers: number;
}

/** What the pings to one relay have shown. */
export interface RelayPath {
  /** The relay. */
  readonly nodeId: Id;
  /** The average round trip; null: it does not answer. */
  readonly smoothedRoundTripMs: number | null;
  /** Totals since the agent started. */
  readonly pings: { readonly answered: number };
}

/** The WireGuard tunnels in this host's kernel. */
export interface DeviceKernel {
  /** Why this host could not run a network's tunnel on a port, or null. */
  preflight(networkId: Id, port: number): Promise<string | null>;
  /** Why the kernel lacks a tunnel's revision, or null. A null revision stands for no tunnel. */
  findLag(networkId: Id, revision: number | null): string | null;
  readStatus(networkId: Id, devices: readonly ProjectedDevice[]): Promise<readonly DeviceStatus[]>;
  /** Has the next round cut a device off. @returns why the block is not on disk, or null */
  block(device: ProjectedDevice): string | null;
  /** Whether the kernel may still pass a device's packets. */
  mayPass(networkId: Id, device: ProjectedDevice): Promise<boolean>;
}
