import type { Id, JsonObject, MacText } from "../base/mod.ts";
import type { ConnectionLogOrigin } from "./connections/connections.ts";
import type { NetworkOptions, OperatorConnectionLimits } from "./network_options.ts";
import type { KubernetesRanges } from "./routes.ts";
import type { MachineClaims, NodePlace } from "./sites.ts";

/** Free text of a person about an object: at most 64 keys, with keys and values of at most 256 characters. */
export type Labels = Readonly<Record<string, string>>;

/** `wide-area` is for round trips of up to 300 ms, and for networks that lose packets. */
export type ManagerTiming = "local" | "wide-area";

/** Settings of the whole cluster; a person changes them while it runs. */
export interface Settings {
  /** How long a node's certificate is valid, 30 s … 10 years. */
  readonly certificateValidityMs: number;
  /** How often encrypted networks get a new key, 5 s … 30 days. */
  readonly keyRotationIntervalMs: number;
  /** Maximum time that an epoch lives after the next has begun, if members still use it, 10 s … 30 days. */
  readonly epochLimitMs: number;
  /** How quickly managers replace an unreachable leader: for managers on one network, or far apart. */
  readonly managerTiming: ManagerTiming;
  /** Pool for subnets that are chosen automatically, `10.64.0.0/11`. */
  readonly addressPool: string;
  /** Prefix length of the subnets that are allocated from the pool, 8 … 29; 24 by default. */
  readonly subnetPrefixLength: number;
  /** Maximum share of a subnet's addresses that the endpoints on one worker may use, 1 … 100. */
  readonly workerSubnetPercent: number;
  /** Minimum underlay MTU to which a host can lower that of its networks, 576 … 65535 bytes. */
  readonly minUnderlayMtuBytes: number;
  /** Maximum size of a packet on the way between two sites, 712 … 65535 bytes. Absent: 1400. */
  readonly siteMtuBytes?: number | undefined;
  /** Whether hosts keep their last desired state, and start workloads again without a leader. Absent: `on`. */
  readonly workAlone?: "on" | "off" | undefined;
  /** IPv4 link-local addresses that pods may reach on every port, at most 16. Absent: none. */
  readonly podLinkLocal?: readonly string[] | undefined;
  /** Addresses of clouds' metadata services that workloads and pods with egress may reach. Absent: none. */
  readonly openMetadata?: readonly string[] | undefined;
  /** Maximum number of addresses that a spoke host may have on a network that other sites may use, 1 … 16384. Absent: 32. */
  readonly spokeAddresses?: number | undefined;
  /** With `auto`, a pair of hosts uses ChaCha20-Poly1305 if one of them has no AES instructions. Absent: `aes-gcm`. */
  readonly cipher?: "aes-gcm" | "auto" | undefined;
  /** Whether the outer header of a tunnelled packet carries the inner DSCP. Absent: `on`. */
  readonly copyDscp?: "on" | "off" | undefined;
  /** TCP port of every manager. */
  readonly controlPort: number;
  /** UDP port of the VXLAN devices of plain networks, 1 … 65535. */
  readonly plainVxlanPort: number;
  /** UDP port of the encrypted network in slot 0, 1024 … 57344; slot s uses this plus s. */
  readonly encryptedVxlanPortBase: number;
}

/** A life of the cluster. Each recovery and each restore from a backup begins the next one. */
export interface Incarnation {
  /** Number of incarnations before this one. */
  readonly generation: number;
  /** Random: it distinguishes two recoveries of the same cluster. */
  readonly id: Id;
}

/** What the cluster's own authority holds. */
export interface Authority {
  /** DER of each trusted root, base64url; the first signs. */
  readonly roots: readonly string[];
  /** PKCS #8 of the first root's private key, base64url. It never leaves a manager. */
  readonly rootKey: string;
}

/** A moment by both clocks of the cluster. `src/protocol/time.ts` says what each is for. */
export interface Moment {
  /** State time: the leader's wall clock, ms since 1970. It may jump in both directions. */
  readonly timeMs: number;
  /** Steady time, ms. It never goes back, and stops while no manager leads. */
  readonly steadyMs: number;
}

/** How a host's wall clock differs from the leader's. */
export interface ClockSkew {
  /** Negative: it is behind. Absent: they agree to within 30 s, or the two have no contact. */
  readonly clockAheadMs?: number;
}

/** Whether managers lock their disks. */
export interface Autolock {
  /** The public half of the unlock key: X25519, 32 bytes in base64url. Null disables autolock. */
  readonly lockKey: string | null;
  /** Revision at which this was set; 0: never. */
  readonly revision: number;
}

/** What the hosts that join with a token get. */
export interface TokenGrants {
  /** They count like labels that a manager has set. Absent: none. */
  readonly labels?: Labels;
  /** Each host still has to prove that it is there. Absent: the host chooses. */
  readonly site?: string;
  /** True when that site is a spoke. Without a site, each host becomes a spoke of its own. */
  readonly isSpoke?: boolean;
  /** True: a host waits until a person approves it, and only that spends a use. The token may then be public. */
  readonly needsApproval?: boolean;
  /** The worker whose name, site, labels, routes and rules its one host gets. That join removes the worker. Absent: none. */
  readonly replacesNode?: Id;
  /** Makes the hosts ephemeral: the leader removes one that has been silent for this long. Absent: they are permanent. */
  readonly removeAfterMs?: number;
}

/** A join token, without its secret. */
export interface Token extends TokenGrants {
  /** Identifies it in the API, and reveals nothing of the secret. */
  readonly id: Id;
  /** SHA-256 of the secret, base64url. */
  readonly secretHash: string;
  /** Role of the nodes that join with it. */
  readonly role: "manager" | "worker";
  /** When it was made. */
  readonly created: Moment;
  /** When its lifetime was last extended. */
  readonly extended?: Moment;
  /** How long it is accepted, from the later of the two. */
  readonly lifetimeMs: number;
  /** The operator that made it, and with which it ends; absent: root on a manager did. */
  readonly operatorId?: Id;
  /** How many more nodes may join with it. */
  readonly usesLeft: number;
  /** What `usesLeft` was last set to. Only long-lived tokens have it, from level 14 on. */
  readonly usesGranted?: number;
  /** Number of the root that it pins; absent: 0. */
  readonly rootNumber?: number;
  /** A token with approval outlasts a root. `rootNumber` then follows, and this is the root that its text pins. */
  readonly pinnedRoot?: number;
  /** A token with approval also outlasts a restore. This is the cluster's generation at its creation, from level 16 on; absent: 0. */
  readonly generation?: number;
  /** Revision of the last change: a join is one. */
  readonly revision: number;
}

/** A certificate as the cluster remembers it. */
export interface CertificateRecord {
  /** Hexadecimal. */
  readonly serial: string;
  /** SHA-256 of the SubjectPublicKeyInfo, base64url: identifies a peer even after the certificate expires. */
  readonly spkiHash: string;
  /** When it expires. */
  readonly notAfterMs: number;
  /** DER, base64url: a lost reply is sent again, never signed again. */
  readonly certificate: string;
  /** Number of the root that signed it; absent: 0. */
  readonly rootNumber?: number;
  /** True when a person has asked to replace it. */
  readonly isDue?: boolean;
}

/** What a node says about its host. It changes seldom, so it is in the log. */
export interface NodeFacts {
  /** Unique among members, in either case. */
  readonly hostname: string;
  /** `192.0.2.1:7443`; for managers, where it listens. */
  readonly controlAddress: string;
  /** Underlay address of its VXLAN devices. */
  readonly vtepAddress: string;
  /** The largest packet that every route of its underlay carries, bytes. */
  readonly underlayMtuBytes: number;
  /** Routes of the host that overlap the address pool, merged, and the /64s of its IPv6 addresses; at most 256. */
  readonly hostRoutes: readonly string[];
  /** `ok`, or why this host cannot have encrypted networks and what to install. */
  readonly encryption: string;
  /** `ok`, or why this host cannot have published ports and egress, and what to do. */
  readonly gateway: string;
  /** For people. */
  readonly agentVersion: string;
  /** The highest level of commands and formats that this node knows. */
  readonly featureLevel: number;
  /** Revision of the {@linkcode Autolock} that its disk follows; absent: none. */
  readonly autolockRevision?: number | undefined;
  /** What the host says to ChaCha20-Poly1305. It finds that out only while the setting `cipher` is `auto`. */
  readonly chacha?: ChachaStance | undefined;
}

/** The public half of a host's boot key, as the node itself has reported it. */
export interface BootKey {
  /** X25519, 32 bytes in base64url. The private half never leaves the host's `/run`. */
  readonly publicKey: string;
  /** The kernel's boot id when it was made. */
  readonly bootId: string;
  /** The cluster's incarnation when it was committed: in a different one it is not used. */
  readonly incarnation: Id;
  /** Number of the report that it came with. */
  readonly reportNumber: number;
  /** Revision at which it was committed. */
  readonly revision: number;
}

/** A member. Whether it is alive is not in the log: the leader knows that. */
export interface Node extends NodePlace {
  /** Never changes, and is in its certificates, too. */
  readonly id: Id;
  /** 1 … 65535, handed out round-robin. */
  readonly index: number;
  /** Counts only together with the same role in its certificate. */
  readonly role: "manager" | "worker";
  /** Set by people, and used by `allowedNodes`. */
  readonly labels: Labels;
  /** Keys of the labels that it gave itself at its join, and that no person has set since. `allowedNodes` ignores them. */
  readonly claimedLabels?: readonly string[];
  /** Set by its host. */
  readonly facts: NodeFacts;
  /** Newest first, at most two: both are good until they expire. */
  readonly certificates: readonly CertificateRecord[];
  /** Null until its host has reported one. */
  readonly bootKey: BootKey | null;
  /** Revision since which it has its site, and the VTEP address that its near peers know. */
  readonly underlayRevision: number;
  /** The token with which it joined; null: it has founded or restored the cluster. */
  readonly tokenId: Id | null;
  /** Set on an ephemeral node. It is copied from the token, which may be deleted first. A promotion clears it. */
  readonly removeAfterMs?: number;
  /** Set once an ephemeral node has reported that its kernel cannot answer echoes, so that later leaders know. */
  readonly lacksEchoes?: boolean;
  /** Set if ESP did not pass between it and its site when it came there. Another move, or a probe that passes, clears it. */
  readonly blockedEsp?: {
    /** True if a person or a token has chosen its site. The leader then never moves it. */
    readonly isSiteNamed: boolean;
  };
  /** Its host name when it joined. */
  readonly joinedAs: string;
  /** Its host's own name, if its join has given it a different one. A report of this name does not rename it. */
  readonly ownHostname?: string;
  /** What its host has claimed when a person approved it. */
  readonly machine?: MachineClaims;
  /** State time. */
  readonly joinedAtMs: number;
  /** Revision of the last change of anything here. */
  readonly revision: number;
}

/** The nodes that may attach to a network, and so the only ones that may ever have its secret. */
export type AllowedNodes =
  | "any"
  | { readonly ids: readonly Id[]; readonly labels: Labels };

/** An epoch of an encrypted network. Its secret is kept apart from the objects that people see. */
export interface Epoch {
  /** 1 and above; it only grows. A number is left out when a live epoch has its tag in SPIs. */
  readonly epoch: number;
  /** When it began. */
  readonly since: Moment;
  /** Steady time at which the next one began; null: it is the newest. */
  readonly supersededMs: number | null;
}

/** The AEAD of an SA. Both have the same sizes of key, IV and ICV. */
export type Cipher = "aes-gcm" | "chacha20-poly1305";

/** What a host says to ChaCha20-Poly1305. `wanted`: its CPU has no AES instructions. `able`: its kernel has the cipher. */
export type ChachaStance = "wanted" | "able" | "none";

/** The stance of a holder of keys, from an epoch on. */
export interface EpochStance {
  /** The first epoch for which it holds. */
  readonly from: number;
  /** It holds until the next one. */
  readonly stance: ChachaStance;
}

/** A node that may have SAs of an encrypted network. */
export interface KeyHolder {
  /** The node. */
  readonly nodeId: Id;
  /** Revision at which it got its first endpoint (again): peers have to know it from then on. */
  readonly since: number;
  /**
   * Null while it has an endpoint. Otherwise the newest epoch at the time when its last endpoint was deleted.
   * SAs of that epoch and of older ones stay in its kernel, because a key is never installed twice.
   */
  readonly leftAtEpoch: number | null;
  /** Its stances on ChaCha20-Poly1305 in the live epochs, newest first. Absent: it has only AES-GCM. */
  readonly chacha?: readonly EpochStance[];
}

/** Data that only an encrypted network has. */
export interface NetworkKeys {
  /** 0 … 8191: its UDP port, its reqid, and a part of its SPIs. */
  readonly slot: number;
  /** Null: the cluster's setting. */
  readonly rotationIntervalMs: number | null;
  /** The 1 … 6 live epochs, newest first. */
  readonly epochs: readonly Epoch[];
  /** Ordered by node. */
  readonly holders: readonly KeyHolder[];
  /**
   * Members that were holders, and no longer have a live secret. They have not confirmed that their SAs are
   * gone, so the slot does not become free before they do. Ordered.
   */
  readonly formerHolders: readonly Id[];
  /** `due`: a node was removed or has a new site, so the next epoch begins as soon as possible, before the interval ends. */
  readonly rotation: "by-interval" | "due";
}

/** The keys for packets that must be encrypted, and belong to no encrypted network. */
export interface Transit {
  /** Stands where a network's id does. It is new each time that the keys are opened. */
  readonly id: Id;
  /** All members that can have far peers are holders. */
  readonly keys: NetworkKeys;
}

/** A slot or a node's index that is no longer in use, but may still be in SAs. */
export interface WaitingNumber {
  /** A network's slot or a node's index. */
  readonly kind: "slot" | "index";
  /** The number. */
  readonly number: number;
  /** Revision at which its network or node was removed. */
  readonly revision: number;
  /** Members that may have SAs of it, at least one, ordered. */
  readonly nodes: readonly Id[];
}

/** The steps by which a plain network becomes encrypted. `src/protocol/switchover/steps.ts` says what each does. */
export type SwitchoverStep = "receive" | "connect" | "test" | "send" | "close" | "return" | "done";

/** How far a network that was plain has become encrypted. */
export interface Switchover {
  /** The step that its hosts take now. */
  readonly step: SwitchoverStep;
  /** Revision at which that step began. */
  readonly revision: number;
  /** The VNI of the detour. It is below those of all networks. */
  readonly vni: number;
  /** The hosts for which no step waits, until they have confirmed the last one. Ordered. */
  readonly givenUp: readonly Id[];
  /** The hosts that had a peer in their site at the beginning of any step. Ordered, and empty after the last step. */
  readonly near: readonly Id[];
  /** The network's `mtuBytes` before the switchover. Absent: it began below level 13. */
  readonly formerMtuBytes?: number | null;
  /** The network becomes plain again when its hosts have confirmed this step. */
  readonly isCancelled?: boolean;
}

/** An isolated overlay network. */
export interface Network extends NetworkOptions {
  /** For its whole life. */
  readonly id: Id;
  /** Unique among networks. */
  readonly name: string;
  /** VXLAN network identifier, 4096 … 16777215. */
  readonly vni: number;
  /** `10.64.0.0/24`; the lowest address, the one above it and the highest are never given out. */
  readonly subnet: string;
  /** Set by people. */
  readonly labels: Labels;
  /** A person's choice, or null: what the underlay carries. */
  readonly mtuBytes: number | null;
  /** Every node with an endpoint on it is allowed. */
  readonly allowedNodes: AllowedNodes;
  /** Hosts that may be on it although their kernels cannot guard it, ordered. */
  readonly unguardedNodes: readonly Id[];
  /** Whether the network's workloads have no egress: they reach each other, and nothing else. Chosen when it is made. */
  readonly internal: boolean;
  /** Null: packets between hosts are in the clear. During a switchover, they may be so in spite of keys. */
  readonly keys: NetworkKeys | null;
  /** Absent: it is as plain or as encrypted as it was made. */
  readonly switchover?: Switchover;
  /** Present from a reduction of `mtuBytes` until all its hosts have confirmed it. */
  readonly mtuReduction?: MtuReduction;
  /** The newest epoch of its last cancelled switchover. Hosts never install an epoch twice, so the next one starts above it. */
  readonly cancelledEpoch?: number;
  /** Absent: no limited operator has set a connection limit. */
  readonly operatorConnectionLimits?: OperatorConnectionLimits;
  /** Absent: it is no pod network. Chosen when it is made. */
  readonly kubernetes?: KubernetesRanges;
  /** The set of `agent apply` that has made it, and may prune it. Absent: none. */
  readonly set?: string;
  /** If it has no `set`: the sets whose files have listed it, its owner first. Absent: none is known. */
  readonly listedBy?: readonly string[];
  /** True: only a file of its owner can change it. */
  readonly exclusive?: boolean;
  /** Present while it has `logConnections`. */
  readonly connectionLog?: ConnectionLogOrigin;
  /** Which prefix of the pod range is tried next, counted from 0. Absent: 0. */
  readonly nextPodPrefix?: number;
  /** State time. */
  readonly createdAtMs: number;
  /**
   * Revision of the last change of the network itself. Its endpoints have their own. Changes of keys do not
   * count, so that they do not make a person's `If-Match` fail.
   */
  readonly revision: number;
}

/** A port of a host that leads to a port of a workload. */
export interface PublishedPort {
  /**
   * `host`: only the workload's host leads it there. `ingress`: every host of the cluster does. Then endpoints of one
   * network that have the same first alias share the port.
   */
  readonly mode: "host" | "ingress";
  /** The workload's port has the same protocol. */
  readonly protocol: "tcp" | "udp";
  /**
   * Address of the host on which it listens; null: all of IPv4; `::`: all of IPv6. Mode `ingress` has only these two.
   * An endpoint can have a port once for each family.
   */
  readonly hostAddress: string | null;
  /** 1 … 65535. */
  readonly hostPort: number;
  /** Port of the workload, 1 … 65535. */
  readonly port: number;
}

/** One interface of one workload on one network. Only its host knows to what it is attached. */
export interface Endpoint {
  /** For its whole life. */
  readonly id: Id;
  /** The network on which it has its address. */
  readonly networkId: Id;
  /** The node of its host. */
  readonly nodeId: Id;
  /** The site of that node, if it is a spoke. The names count only there. */
  readonly spoke?: string;
  /** Unique in its network, or null. If it is also one of its aliases, it is shared, and unique only on its host. */
  readonly name: string | null;
  /** Further names, at most 8. Several endpoints can have an alias, but none has it as a name that is not shared. */
  readonly aliases: readonly string[];
  /** Ports of its host that lead to it, at most 256. */
  readonly ports: readonly PublishedPort[];
  /** Unique in its network. */
  readonly ip: string;
  /** Unique in its network. */
  readonly mac: MacText;
  /** The same for all endpoints of one workload, and unique on its host. Absent: its host has not said. */
  readonly workloadId?: string | undefined;
  /** The hostname that the workload's owner has chosen. */
  readonly hostname?: string | undefined;
  /** True when it is its host's own interface. A node has at most one on a network. */
  readonly isHost?: boolean;
  /** True when the node's prefix of the pod range lies behind it. */
  readonly hasPods?: boolean;
  /** True while its host may give it to any workload without asking. It has no names and no ports. */
  readonly isSpare?: boolean;
  /** Present on a kept place: what its workload had when it stopped. The endpoint itself has no names and no ports. */
  readonly kept?: Pick<Endpoint, "name" | "aliases" | "ports">;
  /** State time. */
  readonly createdAtMs: number;
  /** Revision of its last change. Its addresses never change. */
  readonly revision: number;
}

/** An answer that is kept, so that a repeated request is done only once. */
export interface RequestRecord {
  /** Identifies a repeated request, together with the principal. */
  readonly requestId: string;
  /** Text of the principal that made it. */
  readonly principal: string;
  /** Digest of the request's body: a different body with the same id is refused. */
  readonly bodyHash: string;
  /** Steady time after which it is forgotten. */
  readonly expiresAtMs: number;
  /** The answer, the same each time. */
  readonly outcome: Outcome;
}

/** The result of a command. It is the same on every replica, and when the request is repeated. */
export type Outcome =
  | { readonly ok: true; readonly revision: number; readonly value: JsonObject }
  | { readonly ok: false; readonly rejection: Rejection };

/** Why a command was not done. Nothing has changed. */
export interface Rejection {
  /** For a program. */
  readonly code: RejectionCode;
  /** One sentence for a person. */
  readonly message: string;
  /** Which field of the request is at fault, as a JSON pointer: `/subnet`, `/endpoints/1/ip`. */
  readonly field?: string;
  /** More for a program: ids of the endpoints in the way, the revision found, … */
  readonly details?: JsonObject;
}

/**
 * All reasons to refuse a request. From `quorum-at-risk` on, the leader gives them before there is a
 * command. `apply` gives all others.
 */
export type RejectionCode =
  | "cluster-exists"
  | "no-cluster"
  | "unknown-command"
  | "invalid-value"
  | "not-found"
  | "name-taken"
  | "subnet-taken"
  | "subnet-in-use-on-host"
  | "address-taken"
  | "address-outside-subnet"
  | "mac-taken"
  | "port-taken"
  | "pool-exhausted"
  | "subnet-exhausted"
  | "routes-exhausted"
  | "rules-exhausted"
  | "quota-exceeded"
  | "indexes-exhausted"
  | "vnis-exhausted"
  | "in-use"
  | "node-not-allowed"
  | "encryption-unavailable"
  | "gateway-unavailable"
  | "slots-exhausted"
  | "not-encrypted"
  | "epoch-conflict"
  | "stale-key"
  | "token-unknown"
  | "token-expired"
  | "token-used-up"
  | "token-dead"
  | "rotation-conflict"
  | "node-exists"
  | "last-manager"
  | "upgrade-needed"
  | "revision-mismatch"
  | "request-expired"
  | "request-reused"
  | "too-many-requests"
  | "quorum-at-risk"
  | "not-permitted"
  | "csr-rejected"
  | "clock-skewed"
  | "address-unreachable"
  | "managers-apart"
  | "trial-needed"
  | "approval-needed"
  | "recovering-too-often"
  | "node-copied";

/** What a node may know of a network before it has an endpoint there, if it is allowed to have one. */
export interface JoinableNetwork extends
  Pick<
    Network,
    | "id"
    | "name"
    | "subnet"
    | "subnet6"
    | "addedSubnets"
    | "ipRange"
    | "compose"
    | "internal"
    | "shareLabels"
  > {
  /** Maximum MTU of its workloads. Absent: what the underlay carries. */
  readonly mtuBytes?: number;
  /** Whether its packets are encrypted between hosts. */
  readonly encrypted: boolean;
}

/** What the cluster knows of a network ID. After a restore, a network that was created after the backup is `unknown`. */
export type NetworkExistence = "present" | "deleted" | "unknown";

/** A lowered MTU that some host may not know yet. Hosts send the new size, and still accept the former one. */
export interface MtuReduction {
  /** The largest `mtuBytes` that a host may still use; null: the automatic one. */
  readonly formerMtuBytes: number | null;
  /** The revision that each host has to confirm. */
  readonly revision: number;
}
