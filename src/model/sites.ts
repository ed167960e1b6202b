import type { Id } from "../base/mod.ts";
import type { Labels } from "./cluster.ts";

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

/** A site as the cluster stores it. Its nodes, tokens and rules have its name. */
export interface Site {
  /** Unique among sites. */
  readonly name: string;
  /** A spoke stays, also without hosts, until a person removes it. */
  readonly isSpoke: boolean;
  /**
   * Only of a hub. `confirmed`: a person has asked for a hub, so it stays without hosts. `wanted`: it has come to be while the
   * cluster had spokes, which may be a mistake. Unless it is confirmed, a hub ends with its last host.
   */
  readonly confirmation?: "confirmed" | "wanted";
  /** State time. */
  readonly createdAtMs: number;
  /** Revision of its last change. Its hosts have their own. */
  readonly revision: number;
}

/** What a host says of its machine. Nothing proves it. */
export interface MachineClaims {
  /** From `/etc/machine-id`. Copies of one image often have the same. */
  readonly machineId?: string | undefined;
  /** From the firmware. */
  readonly serialNumber?: string | undefined;
}

/** A host that waits for a person's approval. Only the leader knows of it. */
export interface WaitingHost extends MachineClaims {
  /** Of its key. The host shows it, too. */
  readonly fingerprint: string;
  /** The name of its spoke, unless the approval gives one. */
  readonly site: string;
  /** A claim. */
  readonly hostname: string;
  /** The IP address from which it asks. */
  readonly publicAddress: string;
  /** The token with which it asks. */
  readonly tokenId: Id;
  /** Present if several machines are requesting to join with this key. */
  readonly isKeyShared?: true | undefined;
  /** When this leader has first heard it, by the wall clock. */
  readonly sinceMs: number;
}

/** What a person gives a waiting host. */
export interface Approval {
  /** The waiting host. */
  readonly fingerprint: string;
  /** A spoke. Absent: that of its token, or one of its own. */
  readonly site?: string | undefined;
  /** True: `site` must not exist yet. Otherwise it must. */
  readonly newSite?: boolean | undefined;
  /** The name of its node. Absent: its hostname, if that is free. */
  readonly hostname?: string | undefined;
  /** Labels to add to those from its token. */
  readonly labels?: Labels | undefined;
}

/** When a leader has last heard a node that is silent now. */
export interface LastContact {
  /** The node. */
  readonly id: Id;
  /** By that leader's wall clock. */
  readonly atMs: number;
}

/** The commands for sites. */
export interface SiteCommands {
  /** Makes a spoke, or a confirmed hub, without hosts. */
  readonly "site.create": { readonly site: string; readonly isSpoke: boolean };
  /**
   * Makes a site a spoke or a confirmed hub, with its tokens. Unless `force` is true, it is rejected if a rule would lose a
   * workload.
   */
  readonly "site.update": {
    readonly site: string;
    readonly isSpoke: boolean;
    readonly force?: boolean;
  };
  /** Its nodes, tokens, rules and DNS records follow. */
  readonly "site.rename": {
    readonly site: string;
    readonly name: string;
    readonly ifRevision?: number;
  };
  /** With `force`, its workers, routes, tokens, rules and DNS records are deleted, too. Otherwise they are in the way. */
  readonly "site.delete": {
    readonly site: string;
    readonly force?: boolean;
    readonly ifRevision?: number;
  };
  /** The leader notes which nodes have gone silent, and which are back. It ignores ids that are no members. */
  readonly "contacts.set": {
    readonly silent: readonly LastContact[];
    readonly back: readonly Id[];
  };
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

/** A host's line to other sites, as its pings to a relay there show it. */
export interface Line {
  /** `lossy`: 5 % of the pings are lost. `congested`: a round trip takes 1.5 s. Either has lasted for 30 s. */
  readonly condition: "ok" | "lossy" | "congested";
  /** Share of roughly the last 200 pings that got no answer, 0 … 1. Null: there were too few. */
  readonly lossRatio: number | null;
  /** The smoothed round trip, including the time in queues. */
  readonly roundTripMs: number;
  /** The IP address at which the relay sees the host. Null: they have no direct UDP path. */
  readonly publicAddress: string | null;
  /** `tcp` if the host tunnels packets over TCP. Otherwise `relayed` if a path with traffic uses a relay. */
  readonly path: "direct" | "relayed" | "tcp";
}

/** The part of a {@linkcode Line} that pings measure. */
export type LineMeasurement = Omit<Line, "path">;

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

/** What carries encrypted traffic: `esp` within a site, and `udp` on port 19998 between sites. */
export type ProbedTransport = "esp" | "udp";

/** `unknown`: the test could not be carried out. */
export type TransportResult = "passed" | "blocked" | "unknown";

/** The leader asks a member to send probes over a transport, or to answer them. */
export interface TransportOrder {
  /** Drawn by the leader. */
  readonly orderId: Id;
  /** What to test. */
  readonly transport: ProbedTransport;
  /** Identifies the probes, base64url. */
  readonly payload: string;
  /** The address to probe. If absent, the member answers probes for some seconds. */
  readonly address?: string;
  /** A UDP port at which the probed host also echoes the payload, to show that it is responsive. */
  readonly controlPort?: number;
}

/** `POST /v1/self/transport`: the answer to a {@linkcode TransportOrder}. */
export interface TransportReport {
  /** Version of the format. */
  readonly v: 1;
  /** From the order. */
  readonly orderId: Id;
  /** The result of the probe. After an order to answer probes, `passed` means that the member is answering. */
  readonly result: TransportResult;
}

/** What the leader has found out about the move of a member into a site. */
export interface MoveTest {
  /** Whether ESP is blocked between the member and that site. */
  readonly isEspBlocked: boolean;
  /** The encrypted traffic that the move would stop, or may stop. */
  readonly warnings: readonly string[];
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
