import type { Id } from "../base/mod.ts";

/** Where a node is, and how hosts of other sites reach it. Only its join and commands of people set this. */
export interface NodePlace {
  /** Hosts of one site reach each other at their own addresses, and trust the network between them. Absent: `default`. */
  readonly site?: string;
  /**
   * Where hosts of other sites reach its control port: `manager.example.com:7443`, `192.0.2.1:7443`. They need not be on
   * an interface. At most 4. Absent: none.
   */
  readonly publicAddresses?: readonly string[];
  /** Whether it passes on the packets of pairs that have no direct path. Absent: it does if it is a manager. */
  readonly relay?: boolean;
  /** True when its site is a spoke, which knows only itself and the hubs. All members of a site have the same. Absent: it is a hub. */
  readonly isSpoke?: boolean;
}

/** A member that can exchange packets with other sites. */
export interface SiteHost {
  /** Its node. */
  readonly nodeId: Id;
  /** For people. */
  readonly hostname: string;
  /** The host's cross-site address follows from this number. */
  readonly index: number;
  /** Its site. */
  readonly site: string;
  /** Its own underlay address. Hosts of other sites may have the same. */
  readonly vtepAddress: string;
  /** Names and IP addresses, without a port, at which the host's outer tunnel may be reached. */
  readonly publicHosts: readonly string[];
  /** Whether it is a relay. */
  readonly isRelay: boolean;
  /** True when its site is a spoke. */
  readonly isSpoke?: true;
  /** Public half, 32 bytes in base64url; null: not known yet. */
  readonly bootKey: string | null;
}

/** What a member knows of a cluster with several sites. */
export interface ProjectedSites {
  /** The receiver's site. */
  readonly own: string;
  /** Maximum size of a packet on the way between two sites, bytes. */
  readonly mtuBytes: number;
  /** True while a member has an IPv6 underlay, or a site is a spoke. Only then do hosts look for paths over IPv6, and leave room for its header. */
  readonly hasIpv6?: boolean;
  /** Ordered by node. A spoke gets only its own hosts and those of the hubs. A member that lacks IPsec or the format level is left out: it has no cross-site peers. */
  readonly hosts: readonly SiteHost[];
  /** The other members of the receiver's site, which `hosts` leaves out. Ordered. */
  readonly nearOnly: readonly Id[];
}

/** How a host sends to a host of a different site. */
export interface PeerPath {
  /** The peer. */
  readonly nodeId: Id;
  /** `none`: neither the peer nor a relay that reaches it answers. */
  readonly way: "direct" | "relayed" | "none";
  /** The relay; null unless the way is `relayed`. */
  readonly relayId: Id | null;
  /** The last round trip on this way; null: there was none. */
  readonly roundTripMs: number | null;
  /** Whether the pair has had no traffic for a while. It then rests on a relay, and looks for no direct path. */
  readonly isIdle: boolean;
  /** True if the packets go by TCP between a relay and one of the two hosts. Absent: they do not. */
  readonly isByTcp?: boolean;
}

/** `translated`: the joining host has seen the probe come from a different address, so a NAT is in between. */
export type ProbeResult = "answered" | "silent" | "translated";

/** The leader asks a member whether it reaches a host that wants to join its site. */
export interface ProbeOrder {
  /** Drawn by the leader. */
  readonly probeId: Id;
  /** The VTEP address of the host that wants to be in the site. */
  readonly address: string;
  /** The UDP port at which it answers. */
  readonly port: number;
  /** What it answers to, base64url. */
  readonly payload: string;
}

/** `POST /v1/self/probe`: the answer to a {@linkcode ProbeOrder}. */
export interface ProbeReport {
  /** Version of the format. */
  readonly v: 1;
  /** From the order. */
  readonly probeId: Id;
  /** What the member has found. */
  readonly result: ProbeResult;
}

/** `POST /v1/self/echo`: the answer of the host that is to be probed. It gets the same order as the others. */
export interface EchoReport {
  /** Version of the format. */
  readonly v: 1;
  /** From the order. */
  readonly probeId: Id;
  /** Why it cannot answer probes; null: it does now. */
  readonly fault: string | null;
}

/** A {@linkcode PeerPath} as a host shows it. */
export interface NamedPath extends PeerPath {
  /** The peer's name. */
  readonly hostname: string;
  /** The peer's site. */
  readonly site: string;
  /** The relay's name; null unless the way is `relayed`. */
  readonly relayHostname: string | null;
}
