import type { Id } from "../../base/mod.ts";
import type {
  BorderDirection,
  DefaultAction,
  KnownFault,
  OutsideEnd,
  RuleTerms,
  WorkloadTarget,
} from "../../model/mod.ts";

/** A rule without its inner end. */
export interface Permit extends Pick<RuleTerms, "protocol" | "ports"> {
  /** These two say where its connections are counted. */
  readonly networkId: Id;
  readonly ruleId: string;
  readonly end: OutsideEnd;
}

/** How the connections of a workload are judged in one direction. */
export interface BorderPolicy {
  readonly action: Exclude<DefaultAction, "allow">;
  /** The networks that list what it refuses. */
  readonly networkIds: readonly Id[];
  /** Keys of {@linkcode DesiredBorder.groups}. One permit of one of them is enough. */
  readonly groups: readonly string[];
}

/** An endpoint of a {@linkcode GuardedWorkload}. */
export interface GuardedEndpoint {
  readonly id: Id;
  readonly networkId: Id;
  readonly ip: string;
  /** How a rule would name the workload on this network. Absent: it has no name. */
  readonly ruleName?: string;
  /** In both families. */
  readonly addresses: readonly string[];
  /** Null: everybody may come in. All endpoints of a container of Docker have the same. */
  readonly ingress: BorderPolicy | null;
  /** The networks whose bans hold for it. Absent: none. */
  readonly bannedBy?: readonly Id[];
}

/** A workload that is judged in at least one direction. */
export interface GuardedWorkload {
  /** That of its first endpoint. */
  readonly id: Id;
  /** Its name, or else its address. */
  readonly title: string;
  readonly target: WorkloadTarget;
  readonly endpoints: readonly GuardedEndpoint[];
  /** Null: it may go everywhere. */
  readonly egress: BorderPolicy | null;
  /** Its ports on Docker's own bridges are judged, too. */
  readonly guardsBridges?: true;
  /** It is the virtual IP of a published service. */
  readonly isService?: true;
}

/** The borders of this host's networks. */
export interface DesiredBorder {
  readonly workloads: readonly GuardedWorkload[];
  /** The rules that have the same network, direction and inner end. */
  readonly groups: Readonly<Record<string, readonly Permit[]>>;
  /** For each network with a border, the names that any of its rules allows; `*`: all. */
  readonly names: Readonly<Record<Id, readonly string[]>>;
  /** For each network with a border, the directions that it judges. */
  readonly directions?: Readonly<Record<Id, readonly BorderDirection[]>>;
  /** The banned prefixes of each network that has any. */
  readonly bans?: Readonly<Record<Id, readonly string[]>>;
  /** The workloads for which a second network undoes a `deny`. */
  readonly faults: readonly KnownFault[];
}
