import type { Id } from "../base/mod.ts";
import type { Network } from "./cluster.ts";
import type { CommandBodies, TagCondition } from "./command.ts";
import type { FieldChange } from "./event.ts";
import type { DnsRecord } from "./records/record.ts";
import type { KubernetesRanges, NetworkRoute } from "./routes.ts";
import type { BorderActions, DefaultAction, RuleTerms } from "./rules.ts";

/** Limits on the connections that a network's workloads open to the outside. Each host counts for itself. */
export interface ConnectionLimits {
  /** Maximum number of open ones. Absent: any. */
  readonly maxConnections?: number;
  /** Maximum number of new ones per second. Absent: any. */
  readonly maxConnectionRate?: number;
}

/** The connection limits that a limited operator has set on a network. It has at least one. */
export interface OperatorConnectionLimits extends ConnectionLimits {
  /** The operator's patterns. A workload that is also on any other network is exempt. */
  readonly networks: readonly string[];
}

/** The part of a command that a limited operator's request gets. */
export interface OnBehalfOfOperator {
  /** The operator's patterns. The command's connection limits are then the operator's, and not the administrator's. */
  readonly operatorNetworks?: readonly string[];
}

/** One of these limits. */
export type ConnectionLimitName = keyof ConnectionLimits;

/** The options of a network that its hosts get as they are. */
export interface ProjectedOptions extends BorderActions, ConnectionLimits {
  /** Its IPv6 prefix, a /64. Absent: it has only IPv4. It can be added later, and then never changes. */
  readonly subnet6?: string;
  /** Absent: it carries no multicast and no broadcast. */
  readonly multicast?: Multicast;
  /** Number of spare endpoints that each of its hosts keeps. Absent: none. */
  readonly spare?: number;
  /** The part of its subnet from which the cluster chooses addresses. Absent: all of it. */
  readonly ipRange?: string;
  /** Docker Compose makes its Docker networks. Absent: the agent does. */
  readonly compose?: boolean;
  /** Its border also holds on Docker's own bridges. It gets this with its first border, so an upgrade alone cuts nothing off. */
  readonly guardsBridges?: boolean;
  /** The prefixes of outside clients that no published port lets in, whatever the rules say. Ordered. Absent: none. */
  readonly banned?: readonly string[];
  /** The subnets that it has got beside its first one, oldest first. None is ever taken away. Absent: none. */
  readonly addedSubnets?: readonly string[];
  /** The prefixes of the container labels that its hosts share, in lower case and ordered. Absent: it has no listing. */
  readonly shareLabels?: readonly string[];
  /** Its hosts log its connections. Absent: they do not. */
  readonly logConnections?: boolean;
}

/** What a network can have beyond open IPv4 unicast. It has no field for an option that it does not have. */
export interface NetworkOptions extends ProjectedOptions {
  /** Absent: `allow`. Hosts get it with the rules. */
  readonly defaultAction?: DefaultAction;
  /** Its DNS records, ordered by name. Absent: none. A spoke gets only some of them. */
  readonly records?: readonly DnsRecord[];
  /** The node labels, as `KEY=VALUE` and ordered, that a host needs to read its listing. Absent: all its hub hosts do. */
  readonly labelReaders?: readonly string[];
}

/** A change of options. Absent fields do not change. */
export interface NetworkOptionChanges extends Omit<NetworkOptions, "multicast" | "ipRange"> {
  /** Null: no longer. */
  readonly multicast?: Multicast | null;
  /** Null: no longer. */
  readonly ipRange?: string | null;
}

/** How a network carries multicast and broadcast. */
export interface Multicast {
  /** Maximum rate of such packets from one workload. */
  readonly packetsPerSecond: number;
}

/**
 * The settings in the specification of a network. They are named by exclusion, so the compiler demands a place for each new
 * field of a network.
 */
export type SettingName =
  | Exclude<
    keyof Network,
    | "id"
    | "name"
    | "vni"
    | "switchover"
    | "mtuReduction"
    | "cancelledEpoch"
    | "operatorConnectionLimits"
    | "keys"
    | "nextPodPrefix"
    | "set"
    | "listedBy"
    | "exclusive"
    | "connectionLog"
    | "createdAtMs"
    | "revision"
  >
  | "encrypted"
  | "rotationIntervalMs"
  | "ipv6";

/** The lists in the specification of a network. Each replaces all that the network has. */
export interface SpecLists {
  /** In any order. */
  readonly rules: readonly RuleTerms[];
  /** Without those of pods. */
  readonly routes: readonly Omit<NetworkRoute, "networkId" | "isPods" | "isDevices">[];
  /** One that exists keeps its address. */
  readonly services: readonly Omit<CommandBodies["service.set"], "networkId">[];
}

/** The specification of a network as a command. What is absent stays as it is, and a new network gets its default. */
export interface NetworkPut
  extends
    TagCondition,
    OnBehalfOfOperator,
    Partial<SpecLists>,
    Partial<Pick<Network, "subnet" | "internal">>,
    Pick<
      CommandBodies["network.update"],
      | keyof NetworkOptions
      | "avoid"
      | "ipv6"
      | "labels"
      | "mtuBytes"
      | "allowedNodes"
      | "unguardedNodes"
      | "rotationIntervalMs"
    > {
  /** Identifies the network. */
  readonly name: string;
  /** Its id, if it is new. */
  readonly newId: Id;
  /** The secret of its epoch 1, if it is to be encrypted and has no keys yet. */
  readonly secret?: string;
  /** True begins the switchover of a plain network. There is no way back. */
  readonly encrypted?: boolean;
  /** Null: it is no pod network. Never changes. */
  readonly kubernetes?: KubernetesRanges | null;
  /** A new network belongs to this set. One of a different set can then be pruned by neither. */
  readonly set?: string;
  /** Whether the network refuses the specifications of other sets from now on. Needs `set`. */
  readonly exclusive?: boolean;
}

/** What a specification does to its network. */
export interface SpecResult {
  /** What happens to the network. */
  readonly action: "created" | "changed" | "unchanged";
  /** Fields are `mtuBytes`, `labels.KEY`, `rules.ID`, `routes.PREFIX`, `services.NAME` and so on. */
  readonly changes: readonly FieldChange[];
  /** Number of changes beyond the first 100. A dry run omits none. */
  readonly omittedChanges: number;
  /** The fields that the specification leaves out, and that keep a value other than their default. */
  readonly kept: readonly string[];
}
