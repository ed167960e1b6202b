import type { Id } from "../base/mod.ts";

/**
 * What happens to a connection within a network that no rule allows. `count` lets it pass, and counts it as one that
 * `deny` would refuse.
 */
export type DefaultAction = "allow" | "count" | "deny";

/** One end of the connections that a rule allows. */
export type RuleEnd =
  /** Every address, also those behind routes. */
  | { readonly kind: "any" }
  /** The workloads that have this name or alias now. Never a host's interface. */
  | { readonly kind: "name"; readonly name: string }
  /** The own interface of this node's host. */
  | { readonly kind: "host"; readonly nodeId: Id }
  /** Of either family: a part of the network, a prefix behind an endpoint, or multicast groups. */
  | { readonly kind: "subnet"; readonly prefix: string };

/** Ports that follow each other. */
export interface PortRange {
  /** 1 … 65535. */
  readonly first: number;
  /** Not below the first. */
  readonly last: number;
}

/** A rule as the members of its network see it. It allows connections, and their answers. */
export interface ProjectedRule {
  /** Follows from what the rule says, so the same rule has the same id in every file and network. */
  readonly id: string;
  /** Who begins the connection. */
  readonly from: RuleEnd;
  /** To whom. */
  readonly to: RuleEnd;
  /** `icmp` stands for both families. */
  readonly protocol: "tcp" | "udp" | "icmp" | "any";
  /** Of the destination, ascending. Empty: all. Only TCP and UDP have any. */
  readonly ports: readonly PortRange[];
  /** Names count only for endpoints of these nodes, ordered. Absent: of all. */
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
}

/** What one host has counted on one network. Each connection counts on one host only. */
export interface RuleCounts {
  /** Connections that each rule has let through, by its id. */
  readonly allowed: Readonly<Record<string, number>>;
  /** The most frequent kinds. */
  readonly refused: readonly RefusedConnections[];
  /** All that no rule has allowed, also those that are not listed. */
  readonly refusedCount: number;
}
