import type { DefaultAction } from "./rules.ts";

/** The options of a network that its hosts get as they are. */
export interface ProjectedOptions {
  /** Its IPv6 prefix, a /64. Absent: it has only IPv4. It can be added later, and then never changes. */
  readonly subnet6?: string;
  /** Absent: it carries no multicast and no broadcast. */
  readonly multicast?: Multicast;
  /** Number of spare endpoints that each of its hosts keeps. Absent: none. */
  readonly spare?: number;
}

/** What a network can have beyond open IPv4 unicast. It has no field for an option that it does not have. */
export interface NetworkOptions extends ProjectedOptions {
  /** Absent: `allow`. Hosts get it with the rules. */
  readonly defaultAction?: DefaultAction;
}

/** A change of options. Absent fields do not change. */
export interface NetworkOptionChanges extends Omit<NetworkOptions, "multicast"> {
  /** Null: no longer. */
  readonly multicast?: Multicast | null;
}

/** How a network carries multicast and broadcast. */
export interface Multicast {
  /** Maximum rate of such packets from one workload. */
  readonly packetsPerSecond: number;
}
