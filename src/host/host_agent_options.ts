import type { Clock, Id, Logger, Random } from "../base/mod.ts";
import type { Trust } from "../lib/ca/mod.ts";
import type { TransportProbes } from "../lib/probe/mod.ts";
import type { TlsIdentity } from "../lib/tls/mod.ts";
import type {
  CheckOrder,
  CheckReport,
  ClosingPrefix,
  ConnectionsOrder,
  ConnectionsReport,
  DrainOrder,
  HostRate,
  JoinableNetwork,
  LineMeasurement,
  LivenessOrder,
  LivenessResult,
  NodeFacts,
  NodeLog,
  PeerLiveness,
  PeerPath,
  PrefixUse,
  Projection,
  ProjectionHeader,
  ReplicaUse,
  ReportedIpsec,
  ReportedUpgrade,
  TraceSight,
  UpgradeOrder,
  WorkloadVerdict,
} from "../model/mod.ts";
import type { BootId } from "./keys/boot_id.ts";
import type { BootKeys } from "./keys/boot_keys.ts";
import type {
  AddressState,
  ControlDatagrams,
  FarDatagrams,
  HostDns,
  HostNames,
  NodeFiles,
  Overlay,
  OwnLeader,
  PeerCounts,
  RelayPath,
  RunFiles,
  TapPort,
  Workloads,
} from "./ports.ts";

/** Ports and callbacks of {@linkcode HostAgent}. */
export interface HostAgentOptions {
  /** Its part in rollouts. Absent: it takes none. */
  readonly upgrades?: {
    /** Maximum format level of what it sends. */
    readonly maxLevel: number;
    report(level: number): ReportedUpgrade | undefined;
    obey(order: UpgradeOrder | undefined): void;
  };
  /** Called before it stores a projection that its encryption pins overrule. If it throws, the projection is refused. */
  readonly onPinsNeeded?: () => void;
  /** Small files of the state directory. */
  readonly files: NodeFiles;
  /** Files that a reboot removes; absent: the host keeps no projection. */
  readonly runFiles?: RunFiles;
  /** Absent: the host exchanges no keys with its peers. */
  readonly datagrams?: ControlDatagrams;
  /** Absent: it exchanges nothing with other sites. */
  readonly farDatagrams?: FarDatagrams;
  /** Path of the file in which attachments are kept. */
  readonly attachmentsPath: string;
  /** Called before each attachment; throws when the host cannot hold this many. */
  readonly requireResources?: (attachments: number) => void;
  /** Read for each view of an attachment; absent: the host has no search list and no options. */
  readonly hostDns?: () => HostDns;
  /** Absent: nothing tells the host's resolver of its interfaces. */
  readonly hostNames?: HostNames;
  /** Processes and namespaces. */
  readonly workloads: Workloads;
  /** The data plane. */
  readonly overlay: Overlay;
  /** Distinguishes this machine from a copy of it. */
  readonly boot: BootId;
  /** The boot key, which the data plane uses, too. */
  readonly bootKeys: BootKeys;
  /** The manager in this process, which may come and go; null: this process can have none. */
  readonly ownLeader: OwnLeader | null;
  /** Time. */
  readonly clock: Clock;
  /** Randomness. */
  readonly random: Random;
  /** Where log lines go. */
  readonly logger: Logger;
  /** Present facts about the host. */
  readonly facts: () => NodeFacts;
  /** Whether the kernel carries ESP with ChaCha20-Poly1305. Absent: the host says nothing of ciphers. */
  readonly probeChacha?: () => Promise<boolean>;
  /** Whether this machine is where the cluster knows the node. */
  readonly addresses: AddressState;
  /** IPsec traffic and errors, a few seconds old. */
  readonly ipsec: () => ReportedIpsec | null;
  /** The same reading, by peer. */
  readonly peerCounts: () => PeerCounts;
  /** The busiest plain networks; asked for only while the leader wants rates. */
  readonly plainRates: () => readonly HostRate[];
  /** The paths to hosts of other sites; null or absent: the cluster has one site. */
  readonly paths?: () => readonly PeerPath[] | null;
  /** Resolves when the new paths to these hosts of other sites carry packets, or after 2 s at most. Never rejects. */
  readonly awaitNewPaths?: (isWanted: (nodeId: Id) => boolean) => Promise<void>;
  /** The paths to the relays. */
  readonly relayPaths?: () => readonly RelayPath[];
  /** The line to other sites; null or absent: it is not measured. */
  readonly line?: () => LineMeasurement | null;
  /** Changes whenever something changes that affects packets to other hosts. */
  readonly pathRevision: () => number;
  /** Changes only when the wall clock steps. Absent: the difference between the two times of `clock`. */
  readonly clockOffsetMs?: () => number;
  /** Probes the peers of a network. */
  readonly check: (order: CheckOrder, projection: Projection | null) => Promise<CheckReport>;
  /** What the host would lose if these prefixes were closed; absent: nothing. */
  readonly findUses?: (prefixes: readonly ClosingPrefix[]) => Promise<readonly PrefixUse[]>;
  /** Reads the last lines of the agent's log. */
  readonly readLog?: (tail: number) => Promise<NodeLog>;
  /** Searches a connection log; absent: the host does not answer. */
  readonly searchConnections?: (
    order: ConnectionsOrder,
  ) => Promise<Omit<ConnectionsReport, "v" | "orderId" | "nowMs">>;
  /** Whether the kernel still uses the replica with this address; absent or null: the host cannot tell. */
  readonly replicaUse?: (
    networkId: Id,
    ip: string,
    options?: Pick<DrainOrder, "resets">,
  ) => Promise<ReplicaUse | null>;
  /** What it has found of its workloads, as the same object until it changes; absent: none. */
  readonly verdicts?: () => readonly WorkloadVerdict[];
  /** What the host knows of its peers by packets, as the same object until it changes; absent: nothing. */
  readonly liveness?: () => PeerLiveness;
  /** Sends echo requests to other hosts of a network; absent: the host cannot. */
  readonly probeHosts?: (order: LivenessOrder) => Promise<LivenessResult>;
  /** Takes a step of a trace, as the leader has sent it; absent: the host does not answer. */
  readonly trace?: (task: unknown) => Promise<TraceSight>;
  /** By it the host answers the probes that prove its site. */
  readonly tapPort: TapPort;
  /** Tests ESP and the UDP port between sites for the leader; absent: the host cannot. */
  readonly transportProbes?: TransportProbes;
  /** Called with a renewed certificate or different roots, for other connections of this process. */
  readonly onIdentity: (identity: TlsIdentity, trust: Trust) => void;
  /**
   * The leader has accepted the newest certificate, whose role may differ from this host's earlier one.
   * `incarnation` is the cluster's.
   */
  readonly onAccepted: (incarnation: Id, committed: ProjectionHeader["committed"]) => void;
  /** The managers in the record on disk were updated. */
  readonly onManagers: () => void;
  /** The leader has named the networks that this host may join. It is the same list until it changes. */
  readonly onJoinable?: (networks: readonly JoinableNetwork[]) => void;
  /** The cluster no longer knows this node. */
  readonly onRemoved: () => void;
}
