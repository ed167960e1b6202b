import type { Id } from "../base/mod.ts";
import type { Labels } from "./cluster.ts";

/**
 * What happens to a connection within a network that no rule allows. `count` lets it pass, and counts it as one that
 * `deny` would refuse.
 */
export type DefaultAction = "allow" | "count" | "deny";

/** One end of the connections that a rule allows. */
export type RuleEnd =
  /** Every address of the network, also those behind routes. */
  | { readonly kind: "any" }
  /** The hubs' workloads that have this name or alias now, or those of spokes: `spoke:till`, `spoke:till@shop7`. Never a host's interface. */
  | { readonly kind: "name"; readonly name: string }
  /** The own interface of this node's host. */
  | { readonly kind: "host"; readonly nodeId: Id }
  /** Of either family: a part of the network, a prefix behind an endpoint, or multicast groups. */
  | { readonly kind: "subnet"; readonly prefix: string }
  | OutsideEnd;

/** What lies beyond a network's border. With neither field, it is all of that. It never has both. */
export interface OutsideEnd {
  /** Tells it from the ends inside. */
  readonly kind: "outside";
  /** Of either family. */
  readonly prefix?: string;
  /** A name of DNS, `*.` and a domain, or `public` for the internet. Only a destination can have one. */
  readonly name?: string;
}

/** `egress`: a workload begins the connection. `ingress`: it comes in by a published port. */
export type BorderDirection = "egress" | "ingress";

/** What happens to a connection across a network's border that no rule allows. */
export interface BorderActions {
  /** From its workloads to the outside. Absent: `allow`. */
  readonly egress?: DefaultAction;
  /** From the outside to its published ports. Absent: `allow`. */
  readonly ingress?: DefaultAction;
}

/** Ports that follow each other. */
export interface PortRange {
  /** 1 … 65535. */
  readonly first: number;
  /** Must not be less than `first`. */
  readonly last: number;
}

/** The hosts on which the names of a rule count: those that are listed, and those that have all of the labels. */
export interface TrustedHosts {
  /** Ordered. */
  readonly ids: readonly Id[];
  /** Empty: only the listed hosts. Labels that a host has given itself do not count. */
  readonly labels: Labels;
}

/** What a rule says. It allows connections, and their answers. */
export interface RuleTerms {
  /** Who begins the connection. */
  readonly from: RuleEnd;
  /** To whom. */
  readonly to: RuleEnd;
  /** `icmp` stands for both families. */
  readonly protocol: "tcp" | "udp" | "icmp" | "any";
  /** Of the destination, ascending. Empty: all. Only TCP and UDP have any. */
  readonly ports: readonly PortRange[];
  /** Absent: all hosts of the network. */
  readonly trusted?: TrustedHosts;
}

/** A rule of a network. */
export interface Rule extends RuleTerms {
  /** Follows from what the rule says, so the same rule has the same id in every file and network. */
  readonly id: string;
}

/** A rule as people read it. */
export interface SpelledRule {
  /** Who begins the connection: `web`, `host:host2`, `10.64.0.0/28` or `any`. */
  readonly from: string;
  /** The destination, in the same format. */
  readonly to: string;
  /** `icmp` stands for both families. */
  readonly protocol: RuleTerms["protocol"];
  /** Of the destination, ascending. Empty: all. */
  readonly ports: readonly PortRange[];
  /** Hostnames. The rule's names count only on these hosts, and on those of `nodeLabels`. With both empty: on all. */
  readonly nodes: readonly string[];
  /** A host is trusted if a manager has given it all of these. */
  readonly nodeLabels: Labels;
}

/** A rule as the members of its network see it. */
export interface ProjectedRule extends Omit<Rule, "trusted"> {
  /** Names count only for endpoints of these nodes, ordered. Absent: of all. Empty: of none. */
  readonly nodeIds?: readonly Id[];
}

/** The rules of a network that is not open. */
export interface ProjectedRules {
  /** For all other connections. */
  readonly defaultAction: Exclude<DefaultAction, "allow">;
  /** Ordered by id. */
  readonly rules: readonly ProjectedRule[];
}

/** Connections of one kind that no rule has allowed, as the host that has refused them counts. */
export interface RefusedConnections {
  /** Address of who began them. */
  readonly source: string;
  /** Address to which they went. */
  readonly destination: string;
  /** IP protocol number. */
  readonly protocol: number;
  /** Of the destination; null: the protocol has none. */
  readonly port: number | null;
  /** First packets; one that is sent again counts again. */
  readonly count: number;
  /** Absent: they stayed inside. Otherwise `0.0.0.0` stands for an outside address that is not known. */
  readonly direction?: BorderDirection;
  /** The name for which the source got the destination. Without a destination, the DNS query was refused. */
  readonly name?: string;
  /** At the border: how a rule would name the workload. Its address may have passed on. */
  readonly workload?: string;
  /** The destination looks public, and is on a link of the workload's host. */
  readonly isOnLan?: boolean;
}

/** What one host has counted on one network. Each connection counts on one host only. */
export interface RuleCounts {
  /** Connections that each rule has let through, by its id. */
  readonly allowed: Readonly<Record<string, number>>;
  /** The most frequent kinds. */
  readonly refused: readonly RefusedConnections[];
  /** All that no rule has allowed, also those that are not listed. */
  readonly refusedCount: number;
  /** For how long the host has counted. Absent: it does not tell. */
  readonly countedForMs?: number;
}

/** The sum of what the hosts of a network have counted. `allowed` has every rule. */
export interface NetworkCounts extends RuleCounts {
  /** The most frequent kinds first. `isOld`: the leader saw the same count some time ago. */
  readonly refused: readonly (RefusedConnections & { readonly isOld?: true })[];
  /** The nodes whose counts it lacks. */
  readonly uncounted: readonly Id[];
  /** Since when each node has counted, by the leader's clock. Null: the node does not tell. */
  readonly sinceMs?: Readonly<Record<Id, number | null>>;
}

/** The leader asks a host what the rules of a network have counted. */
export interface CountOrder {
  /** Drawn by the leader. */
  readonly orderId: Id;
  /** Whether the leader takes the field `workload`. */
  readonly takesWorkloads?: boolean;
  /** Whether it takes the fields `isOnLan` and `countedForMs`. */
  readonly takesAge?: boolean;
  /** The network. */
  readonly networkId: Id;
}

/** `POST /v1/self/counts`: the answer to a {@linkcode CountOrder}. */
export interface CountReport {
  /** Version of the format. */
  readonly v: 1;
  /** That of the order. */
  readonly orderId: Id;
  /** Null: the kernel has no rules of that network. */
  readonly counts: RuleCounts | null;
}
