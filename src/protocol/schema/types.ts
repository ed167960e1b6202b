import type { Id, MacText } from "../../base/mod.ts";
import type {
  AllowedNodes,
  Autolock,
  CheckCause,
  ClockSkew,
  DirectionVerdict,
  Incarnation,
  Labels,
  PairRate,
  PeerFault,
  PublishedPort,
  PublishRequest,
  ReplacedRoot,
  ReportedIpsec,
  Settings,
  Timestamp,
  UnguardedNetworks,
} from "../../model/mod.ts";

/** One page of a list, ordered by id. */
export interface Page<Item> {
  /** At most `?limit` items. */
  readonly items: readonly Item[];
  /** Value of `?after` for the next page; null when this is the last one. */
  readonly next: Id | null;
}

/** Body of `POST /v1/networks`. */
export interface NetworkRequest {
  /** A DNS label that does not look like an id. */
  readonly name: string;
  /** `10.64.0.0/24`; by default the lowest free subnet of the cluster's pool. */
  readonly subnet?: string | undefined;
  /** None by default. */
  readonly labels?: Labels | undefined;
  /** By default the largest that the underlay of every member carries. */
  readonly mtuBytes?: number | undefined;
  /** `"any"` by default. */
  readonly allowedNodes?: AllowedNodesRequest | undefined;
  /** Nodes on which the network is allowed although their kernels cannot guard it; none by default. */
  readonly unguardedNodes?: readonly Id[] | undefined;
  /** False by default. */
  readonly encrypted?: boolean | undefined;
  /** Whether its workloads have no way out. False by default. */
  readonly internal?: boolean | undefined;
  /** 5 s … 30 days; by default the cluster's `keyRotationIntervalMs`. Only for encrypted networks. */
  readonly rotationIntervalMs?: number | undefined;
}

/** Nodes that may attach: those with a listed id, and those that have all of the labels, if there are any. */
export type AllowedNodesRequest =
  | "any"
  | { readonly ids?: readonly Id[] | undefined; readonly labels?: Labels | undefined };

/** Body of `PATCH /v1/networks/{network}`, a JSON Merge Patch (RFC 7396). */
export interface NetworkPatch {
  /** A label that is null is removed; null for all of them removes all. */
  readonly labels?: LabelsPatch | undefined;
  /** Null: the largest that the underlay carries. */
  readonly mtuBytes?: number | null | undefined;
  /** Null: any. */
  readonly allowedNodes?:
    | "any"
    | {
      readonly ids?: readonly Id[] | null | undefined;
      readonly labels?: LabelsPatch | undefined;
    }
    | null
    | undefined;
  /** Replaces the whole list; null: none. */
  readonly unguardedNodes?: readonly Id[] | null | undefined;
  /** Only for encrypted networks. Null: the cluster's `keyRotationIntervalMs`. */
  readonly rotationIntervalMs?: number | null | undefined;
}

/** An epoch of an encrypted network. */
export interface EpochView {
  /** 1 and above. */
  readonly epoch: number;
  /** When it began, by the state's time. */
  readonly since: Timestamp;
  /** Nodes that have all its inbound SAs. */
  readonly installed: readonly Id[];
  /** Nodes with an endpoint that have reported their SAs, and lack those of this epoch. */
  readonly missing: readonly Id[];
  /** Nodes that still send with this epoch, and with no older one. */
  readonly sending: readonly Id[];
}

/** Encryption of a network, and the progress of its members. It never contains secrets. */
export interface EncryptionView {
  /** 0 … 8191. */
  readonly slot: number;
  /** UDP port of its packets inside ESP. */
  readonly port: number;
  /** Null: the cluster's `keyRotationIntervalMs`. */
  readonly rotationIntervalMs: number | null;
  /** `due`: a node was removed, so the next epoch begins as soon as possible. */
  readonly rotation: "by-interval" | "due";
  /** Current epochs, newest first. */
  readonly epochs: readonly EpochView[];
  /** Nodes with an endpoint on it that are alive, but have not reported their SAs to this leader yet. */
  readonly silent: readonly Id[];
  /** Nodes with an endpoint on it that do not report. They get new keys when they are back. */
  readonly away: readonly Id[];
}

/** A check of a network: its hosts send each other small frames, and frames as large as its MTU allows. */
export interface NetworkCheckView {
  /** For its whole life. */
  readonly id: Id;
  /** Which network. */
  readonly networkId: Id;
  /** Why it began. If it was not requested by a client, it checks only the pairs that the cause concerns. */
  readonly cause: CheckCause;
  /** By the leader's clock. */
  readonly startedAt: Timestamp;
  /** Null while it is running. */
  readonly finishedAt: Timestamp | null;
  /** Number of checked directions, two for each pair; 0 when the network has fewer than two hosts. */
  readonly directions: number;
  /** Number of directions in which both sizes arrived. */
  readonly passed: number;
  /** At most 1,000, those with a fault first. */
  readonly verdicts: readonly DirectionVerdict[];
  /** Directions with a fault in their last check, which may be an earlier one; at most 1,000. */
  readonly faults: readonly DirectionVerdict[];
}

/** What checks have found on one network, in short: an item of `GET /v1/checks`. */
export interface CheckDigestView
  extends Pick<NetworkCheckView, "networkId" | "finishedAt" | "directions" | "passed"> {
  /** Number of directions with a fault in their last check; at most 1,000. */
  readonly faultCount: number;
  /** The first four of them. */
  readonly faults: readonly DirectionVerdict[];
}

/** Answer of `GET /v1/traffic`. */
export interface TrafficView {
  /** The busiest pairs first, at most 1,000. The first ones appear about 15 s after the first request. */
  readonly items: readonly PairRate[];
}

/** Merge patch of labels: null removes one label, or all. */
export type LabelsPatch = Readonly<Record<string, string | null>> | null;

/** A network. */
export interface NetworkView {
  /** For its whole life. */
  readonly id: Id;
  /** Unique among networks. */
  readonly name: string;
  /** VXLAN network identifier. */
  readonly vni: number;
  /** `10.64.0.0/24`. */
  readonly subnet: string;
  /** Chosen by operators. */
  readonly labels: Labels;
  /** Chosen by an operator; null: the largest that the underlay carries. */
  readonly mtuBytes: number | null;
  /** Nodes that may attach. */
  readonly allowedNodes: AllowedNodes;
  /** Nodes on which the network is allowed although their kernels cannot guard it. */
  readonly unguardedNodes: readonly Id[];
  /** Whether its workloads have no way out: they reach each other, and nothing else. */
  readonly internal: boolean;
  /** Whether its packets are encrypted between hosts. */
  readonly encrypted: boolean;
  /** Null when it is not encrypted. State at the time of the answer; answers to a `POST` list no members. */
  readonly encryption: EncryptionView | null;
  /** By the state's time. */
  readonly createdAt: Timestamp;
  /** Also its `ETag`. */
  readonly revision: number;
}

/** Body of `POST /v1/networks/{network}/endpoints`. */
export interface EndpointRequest {
  /** Id or hostname; by default the node that the call comes from. */
  readonly node?: string | undefined;
  /** Unique in its network. */
  readonly name?: string | undefined;
  /** Further names, at most 8. Several endpoints can have the same alias. */
  readonly aliases?: readonly string[] | undefined;
  /** Ports of the node that lead to it, at most 32. */
  readonly publish?: readonly PublishRequest[] | undefined;
  /** By default the lowest free address of the network. */
  readonly ip?: string | undefined;
  /** By default derived from network and address. */
  readonly mac?: MacText | undefined;
}

/** One endpoint of `POST /v1/endpoints`. */
export interface NetworkEndpointRequest extends EndpointRequest {
  /** Id or name. */
  readonly network: string;
  /** 128 random bits, drawn by the caller. With them it can delete an endpoint even if the answer was lost. */
  readonly id?: Id | undefined;
}

/** Body of `POST /v1/endpoints`: 1 … 16, all or none. */
export interface EndpointsRequest {
  /** The answer has the same order. */
  readonly endpoints: readonly NetworkEndpointRequest[];
}

/** An endpoint. */
export interface EndpointView {
  /** For its whole life. */
  readonly id: Id;
  /** Network that it is on. */
  readonly networkId: Id;
  /** Host that it is on. */
  readonly nodeId: Id;
  /** Unique in its network. */
  readonly name: string | null;
  /** Further names. */
  readonly aliases: readonly string[];
  /** Ports of its node that lead to it. */
  readonly ports: readonly PublishedPort[];
  /** Address without a length. */
  readonly ip: string;
  /** Six pairs of digits. */
  readonly mac: MacText;
  /** Whether a workload is attached; always `unattached` in answers to a `POST`. */
  readonly attachment: "attached" | "unattached";
  /** By the state's time. */
  readonly createdAt: Timestamp;
  /** Also its `ETag`. */
  readonly revision: number;
}

/** Answer to `POST /v1/endpoints`, in the order of the request. */
export interface EndpointsReply {
  /** One for each requested endpoint. */
  readonly endpoints: readonly EndpointView[];
}

/** Body of `PATCH /v1/endpoints/{endpoint}`, a JSON Merge Patch (RFC 7396). */
export interface EndpointPatch {
  /** Null removes the name. */
  readonly name?: string | null | undefined;
  /** Replaces all aliases. */
  readonly aliases?: readonly string[] | null | undefined;
}

/** Body of `PATCH /v1/nodes/{node}`, a JSON Merge Patch (RFC 7396). */
export interface NodePatch {
  /** A label that is null is removed; null for all of them removes all. */
  readonly labels?: LabelsPatch | undefined;
  /** A manager votes with the others, and keeps all of the cluster's state. */
  readonly role?: "manager" | "worker" | undefined;
}

/** A certificate of a node. */
export interface CertificateView {
  /** Hexadecimal. */
  readonly serial: string;
  /** When it expires. */
  readonly notAfter: Timestamp;
}

/** A node. */
export interface NodeView extends ClockSkew {
  /** For its whole life. */
  readonly id: Id;
  /** 1 … 65535. */
  readonly index: number;
  /** Also in its certificate. */
  readonly role: "manager" | "worker";
  /** Chosen by operators. */
  readonly labels: Labels;
  /** Unique among nodes; upper and lower case are the same. */
  readonly hostname: string;
  /** `192.0.2.1:7443`; a manager listens there. */
  readonly controlAddress: string;
  /** Underlay address of its VXLAN devices. */
  readonly vtepAddress: string;
  /** Maximum size of packets that all routes of its underlay carry. */
  readonly underlayMtuBytes: number;
  /** Routes of the host that no subnet may overlap. */
  readonly hostRoutes: readonly string[];
  /** `ok`, or why this host cannot have encrypted networks. */
  readonly encryption: string;
  /** `ok`, or why this host cannot have published ports and a way out, and what to do. */
  readonly gateway: string;
  /** From its last report. */
  readonly agentVersion: string;
  /** The highest level of commands and formats that it knows. */
  readonly featureLevel: number;
  /** Newest first. */
  readonly certificates: readonly CertificateView[];
  /** By the state's time. */
  readonly joinedAt: Timestamp;
  /** Also its `ETag`. */
  readonly revision: number;
  /** State at the time of the answer, like `lastSeenAt` and `lastError`. */
  readonly alive: boolean;
  /** Null when it was not seen since the leader was elected. */
  readonly lastSeenAt: Timestamp | null;
  /** Why its kernel does not have all of its projection. */
  readonly lastError: string | null;
  /** Faults that checks have found between it and other hosts, one line each. */
  readonly faults: readonly PeerFault[];
  /** Packets that its IPsec has carried and refused; null when it is on no encrypted network, or has not reported. */
  readonly ipsec: ReportedIpsec | null;
  /** Networks that are on the node although its kernel cannot guard them, because an operator has allowed it. */
  readonly unguarded: readonly UnguardedNetworks[];
}

/** Body of `POST /v1/tokens`. */
export interface TokenRequest {
  /** `worker` by default. */
  readonly role?: "manager" | "worker" | undefined;
  /** 24 hours by default. */
  readonly lifetimeMs?: number | undefined;
  /** How many nodes may join with it; 1 by default. */
  readonly uses?: number | undefined;
}

/** A join token, without its secret. */
export interface TokenView {
  /** For its whole life. */
  readonly id: Id;
  /** Role of the nodes that join with it. */
  readonly role: "manager" | "worker";
  /** How many further nodes may join with it. */
  readonly usesLeft: number;
  /** True when its root was replaced: no node can join with it. Otherwise absent. */
  readonly dead?: true | undefined;
  /** By the state's time. */
  readonly createdAt: Timestamp;
  /** From then on no node can join with it. */
  readonly expiresAt: Timestamp;
  /** Also its `ETag`. */
  readonly revision: number;
}

/** Answer to `POST /v1/tokens`: the only time that the token's text is shown. */
export interface TokenCreated extends TokenView {
  /** `AGTKN-1-…`. */
  readonly token: string;
}

/** Body of `PATCH /v1/cluster`, a JSON Merge Patch (RFC 7396). */
export interface ClusterPatch {
  /** Only the settings to change. */
  readonly settings?: { readonly [Key in keyof Settings]?: Settings[Key] | undefined } | undefined;
}

/** The cluster. */
export interface ClusterView {
  /** For its whole life. */
  readonly id: Id;
  /** Changes with each recovery and each restore. */
  readonly incarnation: Id;
  /** Current settings. */
  readonly settings: Settings;
  /** Revision of the last change of settings. */
  readonly revision: number;
}

/** Answer to `POST /v1/cluster/backup`. */
export interface BackupView {
  /** `AGTBAK-1-…`: the only key that opens it. The cluster does not keep it. */
  readonly key: string;
  /** Its cluster. */
  readonly clusterId: Id;
  /** Revision of the state in it. */
  readonly revision: number;
  /** When the last entry in it was written. */
  readonly writtenAt: string;
  /** The file, base64url. */
  readonly file: string;
}

/** A manager, as the leader knows it. */
export interface ManagerView {
  /** The node. */
  readonly id: Id;
  /** As the cluster knows it. */
  readonly hostname: string;
  /** Address and port that it listens on. */
  readonly controlAddress: string;
  /**
   * `voter`: votes, like the leader; `learner`: receives the log but does not vote yet; `joining`: the leader does
   * not replicate to it yet.
   */
  readonly standing: "leader" | "voter" | "learner" | "joining";
  /** Whether the leader still receives messages from it. */
  readonly heard: boolean;
  /** Time since its last message; null when the leader has received none. */
  readonly silentMs: number | null;
  /** How many log entries it is behind the leader; null while it is `joining`. */
  readonly lag: number | null;
}

/** Answer of `GET /v1/managers`. */
export interface ManagersView {
  /** Absent if it was never set. */
  readonly autolock?: AutolockView | undefined;
  /** The leader's term; each election begins a new one. */
  readonly term: number;
  /** The leader, which gives this answer. */
  readonly leaderId: Id;
  /** Index up to which log entries are committed. */
  readonly commitIndex: number;
  /** How many of the reachable managers may fail without losing the quorum. */
  readonly mayLose: number;
  /** Ordered by id. */
  readonly items: readonly ManagerView[];
}

/** Answer of `GET /v1/ca`. It contains no secrets. */
export interface CaReply {
  /** Version of the format. */
  readonly v: 1;
  /** The cluster. */
  readonly clusterId: Id;
  /** DER of each trusted root, base64url. */
  readonly roots: readonly string[];
  /** The keys of the manager that answers, each signed by the one before it. */
  readonly keyLinks: readonly string[];
  /** The roots that no longer sign, oldest first. Absent before the first rotation. */
  readonly replaced?: readonly ReplacedRoot[] | undefined;
  /** UDP port at which a joining host has to answer the probe of its address. */
  readonly plainVxlanPort: number;
  /** The incarnation of this manager; only members get it. */
  readonly incarnation?: Incarnation | undefined;
}

/** Answer of `GET /healthz` and `GET /readyz`. */
export interface HealthView {
  /** Always `ok`: otherwise the answer is a problem document. */
  readonly status: "ok";
}

/** Whether managers lock their disks. `PATCH /v1/autolock` changes it. */
export interface AutolockView extends Autolock {
  /** Hostnames of the managers whose disks are still as they were before, ordered. */
  readonly pending: readonly string[];
}
