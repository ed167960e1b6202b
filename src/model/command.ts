import type { Id } from "../base/mod.ts";
import type { AuthorityCommands } from "./authority.ts";
import type {
  AllowedNodes,
  Authority,
  BootKey,
  CertificateRecord,
  Labels,
  NodeFacts,
  PublishedPort,
  Settings,
  SwitchoverStep,
  TokenGrants,
} from "./cluster.ts";
import type { DeviceCommands } from "./devices/state.ts";
import type { ListingCommands } from "./listings.ts";
import type {
  NetworkOptionChanges,
  NetworkOptions,
  NetworkPut,
  OnBehalfOfOperator,
} from "./network_options.ts";
import type { NewOperator, OperatorLimits } from "./operator.ts";
import type { Avoidance } from "./prefix_uses.ts";
import type { RecordCommands } from "./records/record.ts";
import type { RolloutCommands } from "./releases/rollout.ts";
import type { KubernetesRanges, NetworkRoute, NewNetworkRoute } from "./routes.ts";
import type { DefaultAction, RuleTerms } from "./rules.ts";
import type { ServiceCommands } from "./services.ts";
import type { MachineClaims, NodePlace, SiteCommands } from "./sites.ts";

/** The new addresses of a member. */
export interface NodeMove extends Pick<NodeFacts, "controlAddress" | "vtepAddress"> {
  /** The member. */
  readonly id: Id;
}

/** Merge patch of labels: null removes one label, or all. */
export type LabelsPatch = Readonly<Record<string, string | null>> | null;

/** What a node must still be when a command is applied. */
export interface NodeConditions {
  /** Its revision. */
  readonly ifRevision?: number;
  /** The role on which the leader's checks rest. */
  readonly ifRole?: "manager" | "worker";
  /** The address that the leader has had probed. */
  readonly ifVtepAddress?: string;
}

/** What a part of a network must still be when a command is applied. */
export interface TagCondition {
  /** The digest of its contents, which is its `ETag`. */
  readonly ifTag?: number;
}

/** An endpoint to be made. Absent `ip` and `mac` are chosen by `apply`. */
export interface NewEndpoint extends WorkloadIdentity {
  /** Drawn by the leader. */
  readonly id: Id;
  /** The network on which it gets an address. */
  readonly networkId: Id;
  /** The node of its host. */
  readonly nodeId: Id;
  /** Free in its network. */
  readonly name?: string;
  /** Absent: none. */
  readonly aliases?: readonly string[];
  /** Free on its node. Absent: none. */
  readonly ports?: readonly PublishedPort[];
  /** In the subnet, free and not reserved. */
  readonly ip?: string;
  /** Unicast, free in its network. */
  readonly mac?: string;
  /** True: it is its host's own interface, and has no published ports. */
  readonly isHost?: boolean;
  /** True: the node gets a prefix of the pod range, or the one that it has. Only with `isHost`. */
  readonly hasPods?: boolean;
  /** True: it is a spare, and none of the other options is set. */
  readonly isSpare?: boolean;
  /** True: it replaces the endpoint with its id, usually a kept place, and has the same addresses. */
  readonly resumes?: boolean;
  /** True beside `resumes`: its workload has started without a leader, and stays in the listing. */
  readonly keepsMetadata?: boolean;
}

/** Says which workload an endpoint belongs to. Endpoints of hosts before 0.10.0 have neither field, and nor do spares and kept places. */
export interface WorkloadIdentity {
  /** The same for all endpoints of one workload, and unique on its host. A container's is the ID from its runtime. */
  readonly workloadId?: string | undefined;
  /** The hostname that the workload's owner has chosen, in lower case. */
  readonly hostname?: string | undefined;
}

/** The names by which workloads find an endpoint. */
export interface EndpointNames {
  /** Unique in its network unless it is also one of the aliases, or null. */
  readonly name: string | null;
  /** Further names, which other endpoints can have, too. */
  readonly aliases: readonly string[];
  /** The spoke to which these names belong. Absent: they are those of the hubs. */
  readonly spoke?: string | undefined;
}

/** The leader's finding in a command that gives names. */
export interface SilentNodes {
  /** Their endpoints lose the names that the command wants. They keep all else, because their hosts may come back. */
  readonly silentNodes?: readonly Id[];
}

/** A node to be made a member. */
export interface NewNode extends Pick<NodePlace, "site" | "publicAddresses"> {
  /** Drawn by the leader. */
  readonly id: Id;
  /** The role of the token. */
  readonly role: "manager" | "worker";
  /** Usually empty. */
  readonly labels: Labels;
  /** Keys of those that give it no rights. Absent: none. Only for `node.join`. */
  readonly claimedLabels?: readonly string[];
  /** Facts of its host. */
  readonly facts: NodeFacts;
  /** Signed by the leader. */
  readonly certificate: CertificateRecord;
}

/**
 * All commands: their names in the log, and their bodies. The leader has already put random values (ids,
 * serials) and signatures into the body. `ifRevision` makes a command conditional on the object's revision.
 */
export interface CommandBodies
  extends
    AuthorityCommands,
    DeviceCommands,
    ListingCommands,
    RecordCommands,
    RolloutCommands,
    ServiceCommands,
    SiteCommands {
  /** The hosts have confirmed this step of a switchover, so the next begins. After the last, `back` are no longer given up. */
  readonly "network.step": {
    readonly id: Id;
    readonly confirmed: SwitchoverStep;
    readonly back: readonly Id[];
  };
  /** All hosts have confirmed the MTU of this revision, so they stop accepting the former one. */
  readonly "network.confirm-mtu": { readonly id: Id; readonly revision: number };
  /** Always the first command, and never a later one. The node is the first manager. */
  readonly "cluster.create": {
    readonly clusterId: Id;
    readonly incarnation: Id;
    readonly authority: Authority;
    readonly settings: Settings;
    readonly node: NewNode;
    /** Its format level. Absent: 2. */
    readonly level?: number;
  };
  /** Raises the format level. Rejected while a manager has a lower one on record. */
  readonly "cluster.raise": { readonly level: number };
  /** Absent settings do not change. The revision is that of the settings. */
  readonly "cluster.update": { readonly settings: Partial<Settings>; readonly ifRevision?: number };
  /** The lifetime is 1 s … 10 years, the uses 1 … 100,000. */
  readonly "token.create": TokenGrants & {
    readonly id: Id;
    readonly secretHash: string;
    readonly role: "manager" | "worker";
    readonly lifetimeMs: number;
    readonly uses: number;
    readonly operatorId?: Id;
    /** Number of the root that it pins; absent: 0. */
    readonly rootNumber?: number;
  };
  /** Both values are minimums that count from now. Without either, the token gets its last lifetime again. */
  readonly "token.extend": {
    readonly id: Id;
    readonly lifetimeMs?: number;
    readonly uses?: number;
  };
  /** Nodes that joined with it remain members. */
  readonly "token.delete": { readonly id: Id; readonly ifRevision?: number };
  /**
   * When it is repeated with the same secret and key, the outcome names the node that was made the first
   * time, and no use of the token is counted.
   */
  readonly "node.join": {
    readonly secretHash: string;
    readonly node: NewNode;
    /** Silent ephemeral nodes of the same token that have its name or an address. The join evicts them. */
    readonly displaces?: readonly Id[];
    /** Set if ESP does not pass between the node and its site. */
    readonly blockedEsp?: { readonly isSiteNamed: boolean };
    /** A token with approval admits nobody without it. */
    readonly approval?: {
      /** Whether the node's site must be a new one. Otherwise it must be a spoke that exists. */
      readonly newSite: boolean;
      /** The name that the person has given the node. */
      readonly hostname?: string;
      readonly machine: MachineClaims;
    };
  };
  /** A key that is on record keeps its certificate, unless the root has changed. The outcome has the kept one. */
  readonly "node.certify": { readonly id: Id; readonly certificate: CertificateRecord };
  /** The host's facts have changed. `partners` move at the same time: it exchanges VTEP addresses with them. */
  readonly "node.describe": {
    readonly id: Id;
    readonly facts: NodeFacts;
    readonly partners?: readonly NodeMove[];
  };
  /**
   * Absent fields do not change. Labels that attachments depend on cannot be removed. A new role needs a
   * new certificate: the old one is good only to ask for it.
   */
  readonly "node.update": NodeConditions & {
    readonly id: Id;
    readonly labels?: Labels;
    readonly labelsPatch?: LabelsPatch;
    readonly claimedLabels?: readonly string[];
    readonly role?: "manager" | "worker";
    readonly site?: string;
    readonly publicAddresses?: readonly string[];
    /** Null: it follows the role again. */
    readonly relay?: boolean | null;
    /** The result of the leader's new probe. With `blocked`, the move to `site` is refused unless it is harmless. */
    readonly esp?: "passed" | "blocked";
    /** True if the node has reported that its kernel cannot answer echoes. */
    readonly lacksEchoes?: boolean;
    /** Present if someone moves the node into `site` although the leader has found ESP blocked there. */
    readonly blockedEsp?: { readonly isSiteNamed: boolean };
    /** A demotion makes a root rotation due, unless this is true. */
    readonly keepRoot?: boolean;
  };
  /** Its endpoints and routes are deleted, too, and no rule names it any more. For a manager, a root rotation is due unless `keepRoot` is true. */
  readonly "node.remove": NodeConditions & {
    readonly id: Id;
    readonly keepRoot?: boolean;
    /** True if the leader removes a silent ephemeral node. */
    readonly isEviction?: boolean;
  };
  /** Records an operator's removal of nodes that are not members, because they are evicted or unlisted. Their hosts then stay out. */
  readonly "node.exclude": {
    readonly ids: readonly Id[];
    /** The hostname or ID that the operator has given. */
    readonly name: string;
  };
  /** Absent `subnet`: the next free one of the pool. Absent `mtuBytes`: what the underlay carries. */
  readonly "network.create": NetworkOptions & Avoidance & OnBehalfOfOperator & {
    readonly id: Id;
    readonly name: string;
    readonly subnet?: string;
    readonly labels: Labels;
    readonly mtuBytes?: number;
    readonly allowedNodes: AllowedNodes;
    /** Absent: none. */
    readonly unguardedNodes?: readonly Id[];
    /** Absent: true. Only a command that says so opens a way out. */
    readonly internal?: boolean;
    /** Absent: it is no pod network. */
    readonly kubernetes?: KubernetesRanges;
    /** True: it gets the lowest free /64 of the cluster's prefix, unless `subnet6` names one. */
    readonly ipv6?: boolean;
    /** Encrypts the network from its first packet on. Absent: it is plain. The secret is that of epoch 1. */
    readonly encryption?: {
      readonly secret: string;
      readonly rotationIntervalMs?: number;
    };
  };
  /** Absent fields do not change. Attached nodes must stay allowed. */
  readonly "network.update": NetworkOptionChanges & Avoidance & OnBehalfOfOperator & {
    /** True: the cluster adds a subnet from its pool. */
    readonly grow?: boolean;
    /** Begins the switchover of a plain network: the secret of its first epoch. An encrypted network ignores it. */
    readonly secret?: string;
    /** Further hosts for which its switchover does not wait. */
    readonly giveUp?: readonly Id[];
    /** True cancels its switchover, which must not have reached the step `send`. A plain network ignores it. */
    readonly cancelEncryption?: boolean;
    readonly id: Id;
    readonly labels?: Labels;
    readonly labelsPatch?: LabelsPatch;
    readonly mtuBytes?: number | null;
    readonly allowedNodes?: AllowedNodes;
    /** `any` counts as no ids and no labels. */
    readonly allowedNodesPatch?: { readonly ids?: readonly Id[]; readonly labels?: LabelsPatch };
    /** True: `multicast` is only for a network that has none. */
    readonly keepsMulticast?: boolean;
    readonly unguardedNodes?: readonly Id[];
    readonly rotationIntervalMs?: number | null;
    /** IPv6 can be added, and then stays as it is. */
    readonly ipv6?: boolean;
    readonly ifRevision?: number;
  };
  /** Makes or changes a network with its rules, routes and services: all of that, or nothing. */
  readonly "network.put": NetworkPut;
  /**
   * Begins an epoch after the newest. Rejected with `epoch-conflict` when there is a newer one, when a live
   * one has the same tag in SPIs, or when six are live.
   */
  readonly "network.rotate": { readonly id: Id; readonly epoch: number; readonly secret: string };
  /** Retires epochs, but never the newest. An epoch that is already retired is no error. */
  readonly "network.retire": { readonly id: Id; readonly epochs: readonly number[] };
  /** Makes the transit keys, with the secret of epoch 1. Does nothing if they exist, or are not needed. */
  readonly "transit.open": { readonly id: Id; readonly secret: string };
  /** Discards the transit keys. Does nothing while they are needed. */
  readonly "transit.close": { readonly id: Id };
  /** As `network.rotate`. */
  readonly "transit.rotate": CommandBodies["network.rotate"];
  /** As `network.retire`. */
  readonly "transit.retire": CommandBodies["network.retire"];
  /** Stores the seed of the static loan secrets, which hosts of 0.9.0 need. A seed that is only withdrawn is handed out again instead. */
  readonly "loans.seed": { readonly id: Id; readonly secret: string };
  /** Begins the loan chains, unless they have begun. `staticId` names the static secrets if there is no seed for them yet. */
  readonly "loans.chain": { readonly id: Id; readonly secret: string; readonly staticId: Id };
  /** All hosts have confirmed this revision. Withdraws the static loan secrets from them or, the second time, deletes their seed. */
  readonly "loans.retire": { readonly confirmed: number };
  /** The node's host has a new boot key. `incarnation` is that in which it was reported. */
  readonly "node.publish-key": {
    readonly id: Id;
    readonly incarnation: Id;
    readonly bootKey: Pick<BootKey, "publicKey" | "bootId" | "reportNumber">;
  };
  /** Changes nothing but the time, which every entry carries. */
  readonly "time.tick": Readonly<Record<never, never>>;
  /** All nodes that had SAs of these numbers have deleted them: the numbers may be used again. */
  readonly "numbers.free": {
    readonly slots: readonly number[];
    readonly indexes: readonly number[];
    /** A number that waits since a later revision keeps waiting: it was used and released again since. */
    readonly upTo: number;
  };
  /**
   * The cluster continues without its lost managers, in a new incarnation with the next generation. Its only
   * manager is `keep`, or `node`, which replaces all others. All tokens and operators are deleted, because a revoked one
   * could be valid again. Tokens with approval stay: they admit nobody by themselves. Each encrypted network begins a new epoch, and its earlier keys are discarded.
   * The transit keys are discarded, too: the leader opens new ones.
   */
  readonly "cluster.recover": {
    readonly incarnation: Id;
    /** The manager that stays. Exactly one of `keep` and `node` is present. */
    readonly keep?: Id;
    /** A host that is not a member yet. */
    readonly node?: NewNode;
    /** The secret of each encrypted network's new epoch, in the order of the networks' ids. */
    readonly secrets: readonly string[];
  };
  /** Each manager changes its own disk when it has applied this. The revision is that of the setting. */
  readonly "autolock.set": { readonly lockKey: string | null; readonly ifRevision?: number };
  /** It has no rights before it has logged in. */
  readonly "operator.create": NewOperator & { readonly secretHash: string };
  /** Records the operator's key. The leader has checked its token, which is good for one key and one day. */
  readonly "operator.login": { readonly id: Id; readonly spkiHash: string };
  /** Its rights last at least this long from now; absent: its last lifetime. Its tokens with approval that ended with them follow. */
  readonly "operator.extend": { readonly id: Id; readonly lifetimeMs?: number };
  /** Replaces the given limits of an operator that has limits. */
  readonly "operator.update": {
    readonly id: Id;
    readonly limits: Partial<OperatorLimits>;
    readonly ifRevision?: number;
  };
  /** The join tokens that it has made are deleted, too. */
  readonly "operator.delete": { readonly id: Id; readonly ifRevision?: number };
  /** Rejected while the network has other endpoints than spares, unless `force` deletes them. Its routes and rules are deleted, too. */
  readonly "network.delete": {
    readonly id: Id;
    readonly ifRevision?: number;
    readonly force?: boolean;
  };
  /** Its endpoint need not exist. For a route that exists with the same endpoint, it sets `keepsSource` and `source`. */
  readonly "route.add": TagCondition & NewNetworkRoute;
  /** Rejected for the prefix of a node that has pods. With `nodeId`, only the router on that node goes. */
  readonly "route.delete": TagCondition & Pick<NetworkRoute, "networkId" | "prefix"> & {
    readonly nodeId?: Id;
  };
  /** Changes the rules of a network in one step. A rule that it has already is no error. */
  readonly "rules.change": TagCondition & {
    readonly networkId: Id;
    readonly add: readonly RuleTerms[];
    /** Ids of rules that it has. */
    readonly remove: readonly string[];
    /** True: afterwards it has only the rules of `add`. */
    readonly removesOthers?: boolean;
    /** As in `network.update`. */
    readonly defaultAction?: DefaultAction;
    /** The same for connections to the outside. */
    readonly egress?: DefaultAction;
    /** The same for connections to published ports. */
    readonly ingress?: DefaultAction;
  };
  /** Makes all of them or none. */
  readonly "endpoints.create": SilentNodes & {
    readonly endpoints: readonly NewEndpoint[];
    /** A worker asks for them itself, so its quota applies. */
    readonly byWorker?: boolean;
  };
  /** Replaces the name, or all aliases. Absent fields do not change. */
  readonly "endpoint.rename": Partial<Omit<EndpointNames, "spoke">> & SilentNodes & {
    readonly id: Id;
    /** Absent: it does not change. */
    readonly workloadId?: string;
    /** Null removes it. Absent: it does not change. */
    readonly hostname?: string | null;
    /** As in `endpoints.create`. Absent: it does not change. */
    readonly hasPods?: boolean;
    /** Makes a spare an ordinary endpoint with these ports. Any other endpoint then stays as it is. */
    readonly claim?: { readonly ports: readonly PublishedPort[] };
    readonly ifRevision?: number;
  };
  /** Deletes those that exist. A missing one is no error, because a host retries until it gets an answer. */
  readonly "endpoints.delete": SilentNodes & {
    readonly ids: readonly Id[];
    readonly ifRevision?: number;
  };
  /** A host's word about its places. It ignores ids of other hosts. */
  readonly "places.report": {
    readonly nodeId: Id;
    /** Endpoints that become kept places. */
    readonly stopped: readonly Id[];
    /** Revoked places that the host no longer uses. */
    readonly released: readonly Id[];
  };
}

/** A command's name. */
export type CommandKind = keyof CommandBodies;

/** A command: its kind and the body that belongs to it. */
export type Command = {
  [Kind in CommandKind]: { readonly kind: Kind; readonly body: CommandBodies[Kind] };
}[CommandKind];

/**
 * An entry of the log, as JSON.
 *
 * - `v`: the format level at which it was written; 1 stands for level 2.
 * - `requestId`: 128 random bits, or the client's own `Idempotency-Key`.
 * - `principal`: the caller.
 * - `user`: the login name that the calling host gives for its root, if any.
 * - `bodyHash`: digest of the request as the client sent it. The command's own body has random bytes, so
 *   it is different each time.
 * - `from`: steady time at which the request was made; null with a client's own key.
 * - `at`: the leader's wall clock when it proposed the entry.
 * - `steadyMs`: the steady time then. Absent: the same as `at`, which is how the first entry starts it.
 */
export type CommandEntry = Command & {
  readonly v: number;
  readonly requestId: string;
  readonly principal: string;
  readonly user?: string;
  readonly bodyHash: string;
  readonly from: number | null;
  readonly at: number;
  readonly steadyMs?: number;
};
