import type { Attachment, HostStatus, UnlistedHost } from "../model/mod.ts";
import type {
  AuthorityView,
  ClusterView,
  DeviceAccessView,
  DeviceView,
  ManagersView,
  NetworkView,
  NodeView,
  OperatorView,
  RolloutView,
  RouteView,
  RuleCountsView,
  ServiceView,
  SiteSummary,
  TokenView,
  WithdrawalView,
} from "../protocol/schema/mod.ts";

/** A network's tunnel and its devices, without their live status. */
export interface SeenDevices {
  /** The tunnel. */
  readonly access: DeviceAccessView;
  /** The devices, including expired ones. */
  readonly items: readonly DeviceView[];
}

/** Answers of the API at one moment. A part is absent when it was not asked for, or could not be read. */
export interface Observation {
  /** The observer's clock, ms since 1970. */
  readonly nowMs: number;
  /** The observer's own host. */
  readonly host?: HostStatus | undefined;
  /** The workloads of that host. */
  readonly attachments?: readonly Attachment[] | undefined;
  /** The cluster and its settings. */
  readonly cluster?: ClusterView | undefined;
  /** The managers, as the leader knows them. */
  readonly managers?: ManagersView | undefined;
  /** The roots, and how far their rotation is. */
  readonly authority?: AuthorityView | undefined;
  /** All nodes. */
  readonly nodes?: readonly NodeView[] | undefined;
  /** All sites, from format level 12 on. */
  readonly sites?: readonly SiteSummary[] | undefined;
  /** Number of hosts that wait for an approval. */
  readonly waitingHosts?: number | undefined;
  /** The running hosts that a restore has lost, from format level 16 on. */
  readonly unlistedHosts?: readonly UnlistedHost[] | undefined;
  /** Hosts that have never been given a release key, although others have. */
  readonly hostsWithoutKey?: readonly string[] | undefined;
  /** The newest rollout, if there was one. */
  readonly rollout?: RolloutView | undefined;
  /** The earlier rollouts that still serve late hosts. */
  readonly earlierRollouts?: readonly RolloutView[] | undefined;
  /** The withdrawn releases. */
  readonly withdrawals?: readonly WithdrawalView[] | undefined;
  /** All operators. */
  readonly operators?: readonly OperatorView[] | undefined;
  /** All join tokens. */
  readonly tokens?: readonly TokenView[] | undefined;
  /** All networks. */
  readonly networks?: readonly NetworkView[] | undefined;
  /** The routes of all networks. */
  readonly routes?: readonly RouteView[] | undefined;
  /** The services of all networks. */
  readonly services?: readonly ServiceView[] | undefined;
  /** One entry for each network that has enabled devices. */
  readonly devices?: readonly SeenDevices[] | undefined;
  /** What the rules of some closed networks have counted. */
  readonly counts?: readonly RuleCountsView[] | undefined;
  /** Why the parts about the cluster could not be read, although the observer may read them. */
  readonly failure?: string | undefined;
}

/** What a notice is about. `agent doctor` has a line for each. */
export type HealthSubject =
  | "managers"
  | "hosts"
  | "addresses"
  | "peers"
  | "ports"
  | "mtu"
  | "kernel"
  | "workloads"
  | "keys"
  | "certificates"
  | "access"
  | "clock"
  | "disk"
  | "limits"
  | "versions"
  | "spokes"
  | "devices";

/** One thing that needs a look. */
export interface Notice {
  /** What it is about. */
  readonly subject: HealthSubject;
  /** `bad`: something does not work now. `warn`: everything works, but that may end. */
  readonly tone: "bad" | "warn";
  /** What is wrong, in a few words and without a full stop. */
  readonly title: string;
  /** What it means and what to do, in whole sentences. */
  readonly text: string;
  /** The command that helps, if there is one. */
  readonly command?: string;
}

/** Something that could be better although nothing is wrong. Only `agent doctor` shows it, and it changes no state or exit status. */
export type CheckupNote = Omit<Notice, "tone">;
