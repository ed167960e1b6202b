import type { NftChain, NftRule, NftSet } from "../../lib/netlink/mod.ts";
import type { Admission } from "./denials.ts";

/** What has a share in the host's namespace. At each hook, their rules come in this order. */
export const FEATURES = ["interfaces", "containers", "gateway", "devices"] as const;

/** One of {@linkcode FEATURES}. */
export type HostFeature = typeof FEATURES[number];

/** The base chains that features have in common. `access/hooks.ts` says where they are. */
export const COMMON_CHAINS = [
  "arriving",
  "prerouting",
  "input",
  "forward",
  "output",
  "postrouting",
  "latePostrouting",
] as const;

/** Rules for the common chains. A chain without rules is not made, so a host without NAT needs no kernel with NAT. */
export type Rules = Readonly<Partial<Record<typeof COMMON_CHAINS[number], readonly NftRule[]>>>;

/** What one feature needs of the host's namespace, in one family. */
export interface HostShare {
  /** Bridges whose own frames its rules must see, in both families. Only for containers. */
  readonly filteredBridges?: readonly string[];
  /** They come before the `rules` of all features. For a check that no other feature's `accept` may go round. */
  readonly first?: Rules;
  /** They see the packets on which no earlier feature has given a verdict. */
  readonly rules: Rules;
  /** Copies of rules of `postrouting` that go on after a flush: see `nat_anchor.ts`. They use no set. */
  readonly anchored?: readonly NftRule[];
  /** Further chains of its own. */
  readonly chains?: readonly NftChain[];
  /** Two features may have the same set, with the same elements. */
  readonly sets?: readonly NftSet[];
  /** The interfaces of the host that must forward. Packets from there that no feature accepts are dropped. */
  readonly forwarding?: "everywhere" | {
    readonly at: readonly string[];
    readonly atWaysOut: boolean;
  };
  /** Its own links whose packets other firewalls must let pass, at each hook. */
  readonly openings?: { readonly input: readonly string[]; readonly forward: readonly string[] };
  /** The connections whose loss in other firewalls raises an alarm. */
  readonly watched?: WatchedConnections;
}

/** The shares of one family. */
export type Shares = Readonly<Partial<Record<HostFeature, HostShare | null>>>;

/** Connections that a feature wants to pass. */
export interface WatchedConnections {
  /** Completes the words "drops connections". */
  readonly where: string;
  /** The command that lets them pass firewalld. */
  readonly firewalldRemedy: string;
  /** What lets them pass a rule that denies everything, beyond what the agent admits itself. */
  readonly admissions: readonly Admission[];
  /** How they are counted. */
  readonly counted: readonly CountedConnections[];
}

/** New connections that are counted before and after other programs' filters. */
export interface CountedConnections {
  /** Begins the names of the two chains that count. */
  readonly name: string;
  /** The packets to count. Absent: the share has the two chains itself. */
  readonly at?: { readonly hook: "input" | "forward"; readonly matches: readonly NftRule[] };
  /** Whether a loss counts only as long as no connection at all has passed. */
  readonly isAllOrNothing?: boolean;
}

/** Names of the chains that count. A connection that only the first has counted was dropped by a different program. */
export function countersOf(name: string): readonly [before: string, after: string] {
  return [`${name}_before_others`, `${name}_after_others`];
}

/** Those that are there, in their order. */
export function listShares(shares: Shares): readonly HostShare[] {
  return FEATURES.flatMap((feature) => shares[feature] ?? []);
}
