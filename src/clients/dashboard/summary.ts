/**
 * What travels to the browser: words, ready to show. The page imports this file, so it imports nothing.
 *
 * @module
 */

/** The first items of a list. */
export interface Excerpt<Item> {
  readonly items: readonly Item[];
  /** Length of the whole list. */
  readonly total: number;
}

/** The colour of a state. The words beside it always say the same. */
export type Tone = "ok" | "warn" | "bad" | "neutral";

/** A state, in words. */
export interface Remark {
  readonly tone: Tone;
  readonly text: string;
}

/** A time, as `3 minutes ago` and exactly. */
export interface ShownTime {
  readonly text: string;
  readonly exact: string;
}

/** A notice of `src/health`, with texts of bounded length. */
export interface NoticeRow extends Remark {
  readonly title: string;
  readonly command?: string;
}

export interface HostRow {
  readonly name: string;
  readonly address: string;
  /** Absent in a cluster with one site. */
  readonly site?: string;
  readonly state: Remark;
  readonly role: string;
  /** Some of its labels: `rack=b`. */
  readonly labels: readonly string[];
  /** Names of some of its endpoints. */
  readonly workloads: string;
  readonly version: string;
  /** When its certificate ends. */
  readonly certificate: ShownTime | null;
}

export interface EndpointRow {
  readonly name: string;
  readonly ip: string;
  readonly host: string;
  /** Aliases, published ports, routes, and whether it lacks a workload. */
  readonly notes: readonly string[];
}

/** A rule, or a kind of connection that no rule allows. */
export interface CountRow {
  /** `from web to db port 5432/tcp` */
  readonly text: string;
  /** `12 connections` */
  readonly count: string;
  /** Adds the rule that would allow them. */
  readonly command?: string;
  /** Why there is no such command. */
  readonly advice?: string;
  /** Tries such a connection, and says how far it comes. */
  readonly trace?: string;
}

export interface CardRules {
  readonly allowed: Excerpt<CountRow>;
  readonly refusedTitle: string;
  readonly refused: Excerpt<CountRow>;
  /** What the lists lack; empty: nothing. */
  readonly note: string;
  /** Where the rest of a list is. */
  readonly hint: string;
}

export interface NetworkCard {
  readonly name: string;
  /** Its place among all networks by age, which gives it its colour. */
  readonly colour: number;
  /** Subnet, whether it is encrypted or internal, and some of its labels. */
  readonly traits: readonly string[];
  readonly endpoints: Excerpt<EndpointRow>;
  /** Absent: the network is open. */
  readonly rules?: CardRules;
  /** About routes, keys and checks. */
  readonly remarks: readonly Remark[];
}

/** What is known about packets between some hosts on one network. */
export interface Talk extends Pick<NetworkCard, "colour"> {
  /** `fault`: a check failed. `rate`: the traffic of a pair. `shared`: that of all busy hosts of a plain network. */
  readonly kind: "fault" | "rate" | "shared";
  readonly network: string;
  /** Those of its hosts that are on the map. */
  readonly hosts: readonly string[];
  /** `host1 and host2` */
  readonly who: string;
  /** `72 kB/s` */
  readonly what: string;
  /** Its share of the highest rate, 0 … 1. */
  readonly weight: number;
}

export interface TalkMap {
  readonly hosts: readonly HostRow[];
  readonly talks: Excerpt<Talk>;
}

export interface SiteRow {
  readonly name: string;
  readonly kind: string;
  readonly state: Remark;
  /** Null while one of its hosts answers, and when it is not known. */
  readonly lastContact: ShownTime | null;
  /** `0% loss, 23 ms, direct, from 192.0.2.7`. Absent: it is not measured. */
  readonly line?: string;
}

/** The path between two hosts of different sites. */
export interface PathRow {
  /** `host1 and host2` */
  readonly who: string;
  /** `direct`, `relayed by host3` */
  readonly way: Remark;
  /** `23 ms` */
  readonly roundTrip: string | null;
}

export interface EventRow {
  readonly revision: number;
  readonly text: string;
  readonly when: ShownTime;
}

/** The whole page. A part is absent when the API has not told it. */
export interface Summary {
  /** Which cluster, and from where it is seen. */
  readonly place: string;
  /** When the API was read. */
  readonly asOf: string;
  readonly headline: Remark;
  /** The sentences under the headline. */
  readonly lead: string;
  /** A search does not change them. */
  readonly notices: Excerpt<NoticeRow>;
  /** What the search has found; empty without a search. */
  readonly found: string;
  readonly map?: TalkMap;
  readonly hosts?: Excerpt<HostRow>;
  /** Absent in a cluster with one site. */
  readonly sites?: Excerpt<SiteRow>;
  /** The same. */
  readonly paths?: Excerpt<PathRow>;
  readonly networks?: Excerpt<NetworkCard>;
  readonly events?: Excerpt<EventRow>;
}
