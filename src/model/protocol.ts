import type { Id } from "../base/mod.ts";
import type { CredentialsOrder, ReportedCredentials } from "./authority.ts";
import type { BootKey, Incarnation, JoinableNetwork, Labels, NodeFacts } from "./cluster.ts";
import type { DialResult } from "./dial_trial.ts";
import type { Fault } from "./fault.ts";
import type { PeerFault } from "./pair_check.ts";
import type { RefusedSa } from "./projection.ts";
import type { ReportedUpgrade, UpgradeOrder } from "./releases/rollout.ts";
import type { UnreadyWorkload, WorkloadVerdict } from "./services.ts";
import type { Line, MachineClaims, PeerPath } from "./sites.ts";
import type { HostRate, PeerRate } from "./traffic.ts";

/** A manager, as members reach it. */
export interface ManagerAddress {
  /** Its node id. */
  readonly id: Id;
  /** `192.0.2.1:7443` or `[2001:db8::1]:7443`. */
  readonly address: string;
}

/** A manager, as members reach and recognize it. */
export interface ManagerRecord extends ManagerAddress {
  /** SHA-256 of the SPKI of its newest certificates, base64url. */
  readonly keys: readonly string[];
  /** Where hosts of other sites reach it: IP addresses or names, with a port. Absent: none. */
  readonly publicAddresses?: readonly string[] | undefined;
}

/** The two addresses of a node. */
export type NodeAddresses = Pick<NodeFacts, "controlAddress" | "vtepAddress">;

/**
 * How a machine differs from the one that the cluster knows as the node:
 *
 * - `lost`: it lacks the node's control address, and has not taken a new one;
 * - `moved`: it has a new address, which the cluster has not confirmed yet;
 * - `foreign`: it has neither an address nor an interface of the node. It is a copy, or new hardware.
 */
export type MachineChange = "lost" | "moved" | "foreign";

/** What a node says of itself in headers of each request; null: the header is absent. */
export interface NodeHeaders {
  /** `agent-incarnation`: the newest incarnation of the cluster that it knows. */
  readonly incarnation: Incarnation | null;
  /** `agent-boot`: names this boot of this machine. A copy of the machine has the same certificate. */
  readonly bootId: string | null;
  /** `agent-machine` */
  readonly machine: MachineChange | null;
  /** `agent-move`: names a move through which the machine keeps its boot id. */
  readonly moveId: string | null;
}

/** `POST /v1/join`, from a host that has a token and no certificate yet. */
export interface JoinRequest {
  /** Version of the format. */
  readonly v: 1;
  /** The token's secret, base32. */
  readonly secret: string;
  /** PKCS #10 DER, base64url. */
  readonly csr: string;
  /** Facts of the joiner's host. */
  readonly facts: NodeFacts;
  /**
   * 16 random bytes, base64url. The manager sends them by UDP to the plain VXLAN port at the
   * joiner's VTEP and control addresses, and expects them back, followed by the source
   * address that the joiner has seen. So an unreachable host is found now,
   * and not by lost packets later.
   */
  readonly probe: string;
  /** Labels for the node, from format level 3 on. Those of a worker are only claimed: they give it no rights. */
  readonly labels?: Labels | undefined;
  /** The site that it asks for; absent: the leader's. This and the next two need format level 5. */
  readonly site?: string | undefined;
  /** Whether the site must be a new one. Without `site`, the leader names it after the host. */
  readonly newSite?: boolean | undefined;
  /** Addresses or names, with a port, at which hosts of other sites reach it. */
  readonly publicAddresses?: readonly string[] | undefined;
  /** What has come of its dials to the managers. Only after the problem `trial-needed`, which names them. */
  readonly dials?: readonly DialResult[] | undefined;
  /**
   * `untested`: the joiner also answers its probe in ESP. `blocked`: the leader has found that ESP is blocked, but the
   * joiner cannot have a site of its own. It needs format level 14.
   */
  readonly esp?: "untested" | "blocked" | undefined;
  /** For the person who approves it. It needs format level 12. */
  readonly machine?: MachineClaims | undefined;
  /** The joiner's clock. If it is far off, the host could not use its certificate. */
  readonly nowMs: number;
}

/** Answer to a {@linkcode JoinRequest}. */
export interface JoinReply {
  /** True when its site is a hub that nobody has confirmed, in a cluster with spokes. */
  readonly isUnconfirmedHub?: boolean | undefined;
  /** The IPv4 subnets of all networks, merged. The joiner is about to block them. */
  readonly subnets?: readonly string[] | undefined;
  /** Warnings about the site that the host shares. Absent: none. */
  readonly siteWarnings?: readonly string[] | undefined;
  /** Version of the format. */
  readonly v: 1;
  /** The joiner's id from now on. */
  readonly nodeId: Id;
  /** The same as in the certificate. */
  readonly clusterId: Id;
  /** DER, base64url. */
  readonly certificate: string;
  /** DER of each root CA, base64url. */
  readonly roots: readonly string[];
  /** The node's site; absent: `default`. */
  readonly site?: string | undefined;
  /** All managers, for the node's next requests. */
  readonly managers: readonly ManagerRecord[];
  /** The cluster's incarnation: a manager's store belongs to one. */
  readonly incarnation: Id;
  /** The leader's wall clock. */
  readonly stateTimeMs: number;
}

/** `POST /v1/self/certificate`: a member, or a host that is recovering, asks for a new certificate. */
export interface CertifyRequest {
  /** Version of the format. */
  readonly v: 1;
  /** PKCS #10 DER, base64url, for a new key. */
  readonly csr: string;
}

/** `POST /v1/reclaim`: a member asks for a certificate, after a restore has brought back one of its earlier keys. */
export interface ReclaimRequest extends CertifyRequest {
  /** The member. */
  readonly nodeId: Id;
  /** Its keys, oldest first, each signed by the one before it. The last link claims the key of the CSR. */
  readonly keyLinks: readonly string[];
}

/** Answer to `GET /v1/removals/{nodeId}`, by which a host finds out whether it may rejoin unattended. */
export interface RemovalReply {
  /** Version of the format. */
  readonly v: 1;
  /** Whether the cluster has this node. */
  readonly isMember: boolean;
  /** Whether the leader has removed it without an operator. Only evictions from format level 15 on are remembered. */
  readonly isEvicted: boolean;
  /** Present if the request's header `Agent-Incarnation` names another incarnation, and this one has no record of the node. */
  readonly isUnlisted?: true | undefined;
}

/** A host that still runs, but that a restored or recovered cluster has never listed. */
export interface UnlistedHost {
  /** The ID of its former node. */
  readonly nodeId: Id;
  /** The name that it claims. A host before 0.10.0 sends none. */
  readonly hostname?: string;
  /** The IP address from which it has last called. */
  readonly address: string;
}

/** Body of `POST /v1/removals/{nodeId}/check-rejoin`: the parts of a {@linkcode JoinRequest} that need no probe. */
export type RejoinCheck = Pick<
  JoinRequest,
  "v" | "secret" | "facts" | "labels" | "site" | "newSite" | "publicAddresses" | "nowMs"
>;

/** Answer to a {@linkcode RejoinCheck} that has found no obstacle. */
export interface RejoinOutlook {
  /** Version of the format. */
  readonly v: 1;
  /** Whether the host will have to wait for an approval. */
  readonly needsApproval: boolean;
}

/** Answer to a {@linkcode CertifyRequest}. */
export interface CertifyReply {
  /** Version of the format. */
  readonly v: 1;
  /** DER, base64url. */
  readonly certificate: string;
  /** DER of each root CA, base64url. */
  readonly roots: readonly string[];
}

/** A key with which a host sends to one peer, and that has to be replaced. */
export interface WornKey {
  /** The network, or the transit keys. */
  readonly networkId: Id;
  /** The peer. */
  readonly nodeId: Id;
  /** `worn`: its SA is past a soft limit. `ended`: its SA is gone, and the host has no other for this peer. */
  readonly state: "worn" | "ended";
  /**
   * Why it has ended. `flush`: the SAs of both directions were deleted on this host. `limit`: only the outbound SA is gone, so the
   * peer's traffic may have used it up. `peer`: the peer has gone back to an earlier key. Absent: it has not ended.
   */
  readonly cause?: "flush" | "limit" | "peer";
}

/** The SAs that a node has on one encrypted network. */
export interface EncryptionStatus {
  /**
   * Epochs of which it has SAs, ascending, retired ones too. Of a live one it has all inbound SAs that it may
   * have from holders up to `upTo`.
   */
  readonly installed: readonly number[];
  /**
   * The highest revision of a holder in the desired state that the kernel has. While an inbound SA of a holder is
   * missing, and not in `except`, it is below that holder's revision.
   */
  readonly upTo: number;
  /** Inbound SAs that the kernel has refused, at most 64. They hold back no other holder. */
  readonly except?: readonly RefusedSa[];
  /** The oldest epoch with which it still sends to any peer; null: it does not send. */
  readonly oldestSending: number | null;
  /** Needs an epoch after this one: a pair is blocked until then, or an SA nears its end. Null: needs none. */
  readonly wantsAfter: number | null;
  /** Up to 16 of the peers whose pairs need it, and that may have caused that. Absent: the host needs it for a reason of its own. */
  readonly wantsFor?: readonly Id[];
}

/** A node that may have SAs of a network, as the leader knows it. */
export interface MemberEpochs {
  /** The node. */
  readonly nodeId: Id;
  /** From its last report; null: this leader has none, so the node may send with any epoch. */
  readonly report: Pick<EncryptionStatus, "installed" | "oldestSending"> | null;
}

/** A node's report about one encrypted network. */
export interface ReportedEpochs extends EncryptionStatus {
  /** Which network. */
  readonly networkId: Id;
}

/** The traffic between a node and all its peers on one encrypted network. */
export interface ReportedTraffic {
  /** Which network. */
  readonly networkId: Id;
  /** Its name, as the node knows it. */
  readonly networkName: string;
  /** This and the other counts only rise, until the agent restarts. */
  readonly sentPackets: number;
  /** Before encryption. */
  readonly sentBytes: number;
  /** Decrypted, and intact. */
  readonly receivedPackets: number;
  /** After decryption. */
  readonly receivedBytes: number;
  /** Received before, or too late to tell. */
  readonly replays: number;
  /** Changed on the way, or made with a different key. */
  readonly integrityFailures: number;
  /** Peers that have sent refused packets, the worst first; at most 16. */
  readonly faulty: readonly ReportedFault[];
}

/** Packets from a peer that were refused. */
export interface ReportedFault {
  /** Which node. */
  readonly nodeId: Id;
  /** Received before, or too late to tell. */
  readonly replays: number;
  /** Changed on the way, or made with a different key. */
  readonly integrityFailures: number;
}

/** Packets that were refused, and what that means. */
export interface ReportedRefusal {
  /** The kernel's counter (`XfrmInNoStates`), or `guard-ingress` and `guard-egress`. */
  readonly name: string;
  /** Null: the kernel counts for the whole host. */
  readonly networkName: string | null;
  /** Counted since the agent began; by the guard, since this host joined the network. */
  readonly packets: number;
  /** Whether the count has risen in the last hour. */
  readonly isRecent?: boolean | undefined;
  /** For a person. */
  readonly meaning: string;
}

/** What a node's kernel has counted of IPsec. Small, however many SAs there are. */
export interface ReportedIpsec {
  /** Encrypted networks that it is on, at most 256: those with faults first, then the busiest. */
  readonly networks: readonly ReportedTraffic[];
  /** Counters that are not 0, at most 128. */
  readonly refused: readonly ReportedRefusal[];
  /** Why the counters could not be read; null: they were. */
  readonly unreadable: string | null;
}

/** Networks on a host whose kernel cannot guard them, because an operator has allowed it. */
export interface UnguardedNetworks {
  /** As the node knows them. */
  readonly networkNames: readonly string[];
  /** What its kernel lacks, and what can happen. For a person. */
  readonly reason: string;
}

/** Answer to a {@linkcode NodeReport}. */
export interface ReportReply {
  /** Version of the format. */
  readonly v: 1;
  /** The leader's wall clock. */
  readonly stateTimeMs: number;
  /** The cluster's steady time, by which the node dates its requests. */
  readonly steadyMs?: number;
  /** The highest number of a report of this node that managers had seen before this one. */
  readonly seenBefore: number;
  /** Absent when the node's certificate and root CAs are as they should be. */
  readonly credentials?: CredentialsOrder | undefined;
  /** Faults between this host and others, one line each, for people. */
  readonly faults: readonly PeerFault[];
  /** Up to three networks on which this host has no recent check result. Absent: none, or the leader is older. */
  readonly uncheckedNetworks?: readonly string[] | undefined;
  /** For people: why the report's facts were refused, or that a copy of the node runs. */
  readonly objection?: string | undefined;
  /** True when the cluster has not taken the addresses in the report's facts. */
  readonly keepsOldAddresses?: boolean | undefined;
  /** True when that is only because no host of the site has reached the new VTEP address yet. The leader goes on trying. */
  readonly awaitsProof?: boolean | undefined;
  /** True while a client watches the traffic: the next report should have `peerRates`. */
  readonly wantsRates?: boolean | undefined;
  /** The format level of the cluster: the node sends nothing newer. Absent: 2. */
  readonly level?: number | undefined;
  /** The time until the next report, if nothing changes. Absent: 3 s, and the leader takes no {@linkcode UnchangedReport}. */
  readonly nextReportMs?: number | undefined;
  /** Digest of the list of networks that the node may join. Absent: the node has to ask for the list to see a change. */
  readonly networksDigest?: string | undefined;
  /** A node that loses its stream comes back after a random part of this time. Absent: at once. */
  readonly spreadMs?: number | undefined;
  /** True if the node should keep a long poll open at each follower, to learn of elections. */
  readonly watchElections?: boolean | undefined;
  /** Absent: there is nothing to do, and no rollout runs. */
  readonly upgrade?: UpgradeOrder | undefined;
}

/** `POST /v1/self/unchanged`: stands for a report that differs from an earlier one only in these fields. */
export interface UnchangedReport {
  /** Version of the format. */
  readonly v: 1;
  /** Number of the last whole report that the leader has taken. */
  readonly since: number;
  /** Number of this report. */
  readonly number: number;
  /** The host's wall clock. */
  readonly nowMs: number;
}

/** `POST /v1/self/report`: a node's report to the leader, at its pace and at each change. */
export interface NodeReport {
  /** Version of the format. */
  readonly v: 1;
  /** Digest of the newest desired state that has come over the stream: opens its window. */
  readonly received: string | null;
  /** Digest of the desired state that the kernel now has in full, or null before the first. */
  readonly applied: string | null;
  /** Endpoints of this node that are attached to a workload now. */
  readonly attached: readonly Id[];
  /** At the format level of services, in place of `verdicts`. Release 0.4.0 leaves an empty list out. */
  readonly unready?: readonly UnreadyWorkload[] | undefined;
  /** What the node has found of its workloads. Absent: the format level is below that of spokes, or the node does not know it yet. */
  readonly verdicts?: readonly WorkloadVerdict[] | undefined;
  /** Endpoints whose workload is gone: the leader deletes them. */
  readonly gone: readonly Id[];
  /** Endpoints whose workload has stopped: the leader makes them kept endpoints. Absent: none. */
  readonly stopped?: readonly Id[] | undefined;
  /** Why the kernel does not have all of the desired state, or null. */
  readonly lastError: string | null;
  /** All that the host knows to be wrong. Absent below the format level of faults. */
  readonly hostFaults?: readonly Fault[] | undefined;
  /** Number of this report, above all that this host has sent before. A retry has a new number, too. */
  readonly number: number;
  /** Null: the host can have no encrypted networks. */
  readonly bootKey: Pick<BootKey, "publicKey" | "bootId"> & { readonly incarnation: Id } | null;
  /**
   * Epochs of every encrypted network of which its kernel has SAs, or should have. Null: this process has
   * not looked yet, and the earlier report still holds.
   */
  readonly epochs: readonly ReportedEpochs[] | null;
  /** Counters of some seconds ago. Null: it has not counted yet, or is on no encrypted network. */
  readonly ipsec: ReportedIpsec | null;
  /** The 16 highest rates; absent unless the leader wants them. */
  readonly peerRates?: readonly PeerRate[] | undefined;
  /** The same for its plain networks. Absent below the format level of names, too. */
  readonly plainRates?: readonly HostRate[] | undefined;
  /** How much later than usual the next report may arrive, because the host's line is slow. Absent: 0. */
  readonly slackMs?: number | undefined;
  /** The shortest round trip to the leader since the host's stream opened. Absent: unknown, or below a millisecond. */
  readonly roundTripMs?: number | undefined;
  /**
   * The node's paths to cross-site peers and relays, at most 1,024. Absent: the earlier ones still hold, or the cluster has one site.
   * Absent below the format level of sites, too.
   */
  readonly paths?: readonly PeerPath[] | undefined;
  /** Sent together with `paths`, from format level 13 on, while a relay of a different site answers. */
  readonly line?: Line | undefined;
  /** The node's certificate and root CAs. */
  readonly credentials?: ReportedCredentials | undefined;
  /** Absent: the host has no release key, and keeps no programs. Absent below format level 12, too. */
  readonly upgrade?: ReportedUpgrade | undefined;
  /** Grouped by what the kernel lacks. */
  readonly unguarded: readonly UnguardedNetworks[];
  /**
   * A different number after each change on which packets to other hosts depend: of a route, of IPsec
   * policies, of the agent itself. The leader then orders a check of the host.
   */
  readonly pathRevision: number;
  /** The host's wall clock. */
  readonly nowMs?: number;
  /** Current facts of the host. */
  readonly facts: NodeFacts;
}

/** Header of every frame on the node stream. */
export interface StreamHeader {
  /** The leader's wall clock. */
  readonly stateTimeMs: number;
}

/** Header of a heartbeat. */
export interface HeartbeatHeader extends StreamHeader {
  /** The time until the next one. Absent: 2 s. */
  readonly nextMs?: number;
  /** True: the node should report now. */
  readonly wantsReport?: boolean;
}

/** Header of a frame that changes the list of networks that the node may join. */
export interface NetworksHeader {
  /** Digest of the new list. */
  readonly digest: string;
  /** Digest of the list to which the changes apply. Absent: they are too many, and the node has to ask for the list. */
  readonly since?: string;
  /** The networks that are new or different. */
  readonly changed: readonly JoinableNetwork[];
  /** The networks that are gone, or that the node may no longer join. */
  readonly removed: readonly Id[];
}

/** Header of a projection's frame. */
export interface ProjectionHeader extends StreamHeader, RootExposure {
  /** State revision at which the projection was made. */
  readonly revision: number;
  /** Digest of the projection, which is not in the body. */
  readonly digest: string;
  /** A projection may be longer than a frame: its parts follow each other, counted from 0. */
  readonly part: number;
  /** How many parts there are. */
  readonly parts: number;
  /** All managers. The node keeps them on disk. They are not part of the digest. Absent: as before on this stream. */
  readonly managers?: readonly ManagerRecord[];
  /** For a manager: an entry that the leader has committed in its own term. A new store votes as if it had that entry. */
  readonly committed?: { readonly term: number; readonly index: number };
}

/** Which roots a former manager could sign with. A node keeps this with the managers. */
export interface RootExposure {
  /** Whether a former manager may have the key of a trusted root. */
  readonly isRootExposed?: boolean | undefined;
  /** While that holds only for earlier roots: the SHA-256 of the public key of the root that signs, base64url. */
  readonly unexposedRoot?: string | undefined;
}
