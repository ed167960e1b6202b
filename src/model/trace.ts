import type { Id } from "../base/mod.ts";
import type { CheckedPath } from "./pair_check.ts";
import type { OpenPorts } from "./routes.ts";

/** What to trace. */
export interface TraceRequest {
  /** Where the probe starts: a workload's name, alias or address, a pod's address, or `host:HOSTNAME`. `web.shop` is `web` on `shop`. */
  readonly from: string;
  /** The target: the same forms as `from`, a routed machine's address, or an external address. */
  readonly to: string;
  /** Absent: the probe is a ping. */
  readonly port?: number | undefined;
  /** The port's protocol; `tcp` by default. */
  readonly protocol?: "tcp" | "udp" | undefined;
  /** Whether names resolve only to IPv6 addresses. */
  readonly ipv6?: boolean | undefined;
  /** Whether to skip the connection, the DNS query and the loss measurement, which a server can notice. */
  readonly probeOnly?: boolean | undefined;
}

/** What a trace has found. */
export interface Trace {
  /** `unknown`: nothing has stopped the probe as far as it was seen, and nothing proves that it has reached its target. */
  readonly outcome: "reached" | "failed" | "unknown";
  /** In the order of the way. They end where the probe did. */
  readonly steps: readonly TraceStep[];
  /** The result for people: the cause, if there is one. */
  readonly summary: string;
  /** The kind of cause, for programs; null if the probe has reached its target. */
  readonly cause: TraceCause | null;
  /** What to type; null: no command is known. */
  readonly remedy: TraceRemedy | null;
}

/** One line of a trace. */
export interface TraceStep {
  /** `name`, `lookup`, `address`, `network`, `rules`, `route`, `open`, `listener`, `answer`, `size`, `loss`, `connect`, or the name of a host or a workload. */
  readonly subject: string;
  /** `unknown`: it was not tried, or cannot be seen from here. */
  readonly state: "ok" | "warn" | "bad" | "unknown";
  /** For people. */
  readonly text: string;
}

/** A command that ends a fault, or shows more of it. */
export interface TraceRemedy {
  /** For people: `on host2`, `in db`, `on a manager`. */
  readonly where: string;
  /** For a shell. */
  readonly command: string;
}

/** The kinds of causes. docs/operate/troubleshooting.md explains each. */
export type TraceCause =
  | "name"
  | "network"
  | "rule"
  | "open"
  | "egress"
  | "route"
  | "host-firewall"
  | "workload-firewall"
  | "guard"
  | "key"
  | "underlay"
  | "path"
  | "neighbour"
  | "way-back"
  | "listener"
  | "refused"
  | "mtu"
  | "lost"
  | "unseen";

/** The packets of one trace. They are told from all others by their source port and their tag. */
export type TraceProbe = {
  /** `icmp` stands for both families. */
  readonly protocol: "tcp" | "udp" | "icmp";
  /** An IP address. */
  readonly destination: string;
  /** Of the destination; 0 for a ping. */
  readonly port: number;
  /** Source port of the probe, or the identifier of a ping. The packets that try sizes or count have the following ones. */
  readonly firstPort: number;
  /** 16 random bits. */
  readonly tag: number;
};

/** A namespace at one end of a trace. */
export type TracedEnd = {
  /** The endpoint that it has, or that it lies behind. */
  readonly endpointId: Id;
  /** Present if it is a pod behind that endpoint. */
  readonly podAddress?: string | undefined;
};

/** What one host watches. */
export type TraceWatch = {
  /** The packets. */
  readonly probe: TraceProbe;
  /** Their network. */
  readonly networkId: Id;
  /** Null: the probe starts on the other host. */
  readonly source: TracedEnd | null;
  /** Null: it does not end on this host. */
  readonly target: TracedEnd | null;
  /** The other host; null: there is none. */
  readonly peerId: Id | null;
  /** Asks for the optional fields of a sight, which a leader of 0.3.0 would refuse. The source resolves `name`: with `sendsNoQuery`, only by its `/etc/hosts`. */
  readonly detail?:
    | { readonly name: string | null; readonly sendsNoQuery?: boolean | undefined }
    | undefined;
};

/** Probes from many ports. Those of `repeat` follow a loss, and only they are watched on their way. */
export type CountRound = "count" | "repeat";

/** One step of a host in a trace. It answers each with all that it has seen so far. */
export type TraceTask =
  & {
    /** The same in all steps. */
    readonly traceId: Id;
  }
  & (
    | { readonly step: "watch"; readonly watch: TraceWatch }
    /** Sends the probe, or one packet of each of these sizes. Waits for the answer to the first, at most `waitMs`. */
    | { readonly step: "send"; readonly sizes: readonly number[]; readonly waitMs: number }
    /** Begins the connection or a round of counted probes, unless it has begun. Waits for its end, at most `waitMs`. */
    | { readonly step: "connect" | CountRound; readonly waitMs: number }
    /** `queue`: from now on, the sight says what waits at the target's socket. */
    | { readonly step: "look" | "queue" | "end" }
  );

/** The leader has a host take a step of a trace. */
export interface TraceOrder {
  /** Drawn by the leader. */
  readonly orderId: Id;
  /** The step. */
  readonly task: TraceTask;
}

/** `POST /v1/self/sightings`: the answer to a {@linkcode TraceOrder}. */
export interface TraceReport {
  /** Version of the format. */
  readonly v: 1;
  /** That of the order. */
  readonly orderId: Id;
  /** What the host has seen. */
  readonly sight: TraceSight;
}

/** What one host has seen of a trace. It has nothing of any other packet. */
export interface TraceSight {
  /** Why the host takes no part; null: it does. */
  readonly problem: string | null;
  /** The namespaces that it watches. */
  readonly places: readonly PlaceSight[];
  /** The source's route to the destination; null: there is none, or the source is on the other host. */
  readonly route: SourceRoute | null;
  /** The largest packet that has come from the other host, or was answered; 0: none has. */
  readonly passedBytes: number;
  /** The addresses at which the target has sockets on the port; null: they were not read. */
  readonly listeners: readonly string[] | null;
  /** If the target is this host: its open ports. */
  readonly openPorts: readonly OpenPorts[];
  /** How it reaches the other host; null: that is in its site. */
  readonly path: CheckedPath | null;
  /** The source is a container of Docker, whose own NAT is gone from the host. Only in the last answer, from the format level of fleets on. */
  readonly lacksMasquerade?: boolean;
  /** Absent: the host knows only the steps `watch`, `send`, `look` and `end`, or was not asked for this. */
  readonly detail?: SightDetail;
}

/** What a host has found beside the way of the probe. */
export interface SightDetail {
  /** What the source gets for the target's name; null: it was not resolved. Only in the last answer. */
  readonly lookup: NameLookup | null;
  /** Null: this host has begun none. */
  readonly connection: TracedConnection | null;
  /** For each round, the counted probes that the source has an answer to. For UDP, those that have come from the other host. */
  readonly passed: readonly number[];
  /** Connections or bytes that the target's server has not taken from its socket; null: that was not read. */
  readonly queued: number | null;
  /** Whether the probe has come to the target, and that has no route to its source. */
  readonly lacksRouteBack: boolean;
  /** The link that has the host's address; null: no link that carries packets has it. Only in the last answer. */
  readonly underlay: UnderlayLink | null;
  /** Only in the last answer of the source's host, from the format level of spokes on. */
  readonly client?: ClientSigns | undefined;
}

/** What may make a real client fail although the probe passes. */
export interface ClientSigns {
  /** The name of a variable that sends the source's requests for the target to a proxy. Its value may hold a password. */
  readonly proxyVariable: string | null;
  /** Other addresses near the target that the source has tried in vain. */
  readonly unanswered: readonly string[];
  /** Whether the server has closed the connection unasked, with an error or without a word. */
  readonly isTurnedAway: boolean;
}

/** The link of a host that has its underlay address. */
export interface UnderlayLink {
  /** Its name. */
  readonly interfaceName: string;
  /** The host's address. */
  readonly address: string;
  /** Null: it has none. */
  readonly mac: string | null;
}

/** What a workload's resolver makes of a name. */
export type NameLookup =
  | { readonly by: "hosts"; readonly addresses: readonly string[] }
  /** `server` is the last one that was asked. */
  | {
    readonly by: "dns";
    readonly server: string;
    readonly addresses: readonly string[];
    readonly silentServers: readonly string[];
  }
  /** No server was asked: the workload has its host's `resolv.conf`, or its `nsswitch.conf` lacks `dns`. */
  | { readonly by: "host" }
  | { readonly by: "nsswitch" }
  /** A process of the workload may not read its `resolv.conf`. */
  | { readonly by: "permission" }
  | { readonly by: "nothing"; readonly problem: string };

/** How far the connection of a trace has come. */
export interface TracedConnection {
  /** `established`: the SYN-ACK has come. `acknowledged`: the server's kernel has the FIN. `served`: its program has sent or closed. */
  readonly stage: "unsent" | "sent" | "established" | "acknowledged" | "served";
  /** Name of the errno that has ended it; null: none has. */
  readonly error: string | null;
}

/** How the source would send. */
export interface SourceRoute {
  /** The interface. */
  readonly interfaceName: string;
  /** Whether that is the interface of the traced endpoint. */
  readonly isOfEndpoint: boolean;
  /** The source address. */
  readonly address: string;
  /** Maximum size of a packet, with what the source has learned by ICMP. */
  readonly mtuBytes: number;
}

/** A namespace on a host: that of a workload at one end, of the host itself, or one of the agent's. */
export type TracePlace = "source" | "target" | "host" | "network" | "gateway" | "far";

/** What was seen in one namespace. */
export interface PlaceSight {
  /** Which. */
  readonly place: TracePlace;
  /** Why not all was seen there; null: it was. */
  readonly blindness: string | null;
  /** In their order, each once. */
  readonly sightings: readonly TraceSighting[];
  /** The kernel's counters of lost packets that have grown meanwhile. Only in the last answer. */
  readonly counted: readonly KernelCount[];
  /** Those of the links on the way. Absent: they were not read. */
  readonly filters?: readonly TracedFilter[];
  /** How a guest with its own network stack uses the workload's namespace. Only in the last answer. Absent: there is none. */
  readonly guest?: GuestKind;
}

/** `gvisor` reads the frames from a socket, `redirected` gets them from a tc filter, and `routed` is behind a link of its own. */
export type GuestKind = "gvisor" | "redirected" | "routed";

/** Something that acts on the packets of a link outside netfilter. */
export interface TracedFilter {
  /** The link. */
  readonly interfaceName: string;
  /** A program of XDP, a filter at one of the hooks of tc, or a queueing discipline. */
  readonly at: "xdp" | "ingress" | "egress" | "root" | "qdisc";
  /** As `tc` calls it. */
  readonly kind: string;
}

/** A packet of a trace has come to a hook of netfilter. */
export interface TraceSighting {
  /**
   * `closed`: a reset, or ICMP about a closed port. `error`: any other ICMP error. `sealed`: some ESP between the two
   * hosts, which may hold the probe.
   */
  readonly packet: "probe" | "answer" | "closed" | "error" | "sealed";
  /** Whether it is inside VXLAN. */
  readonly isWrapped: boolean;
  /** Where in the namespace. */
  readonly hook: "prerouting" | "input" | "forward" | "output" | "postrouting";
  /** IP protocol number of the outermost header. */
  readonly protocol: number;
  /** Destination port of that header; null: it has none. */
  readonly port: number | null;
  /** The interface that it leaves by, or else that it came by. */
  readonly interfaceName: string | null;
  /** Whether it has passed the whole hook. */
  readonly hasPassed: boolean;
  /** The rule of nftables that has dropped it; null: none has. */
  readonly droppedBy: DroppingRule | null;
  /** The next hop, if that has not answered ARP or neighbour discovery. */
  readonly silentNeighbour: string | null;
  /** `syn` and `fin`: the connection's first packet and its later ones, with their answers. Absent: the lone probe. */
  readonly round?: CountRound | "syn" | "fin";
  /** Number of packets with this fate. */
  readonly packets?: number;
  /** Present if its destination has changed within the hook. */
  readonly translation?: Translation;
  /** The neighbour entry by which it has left. */
  readonly nextHop?: TracedHop;
}

/** The new destination of a packet. */
export interface Translation {
  /** An IP address. */
  readonly address: string;
  /** Null: its protocol has none. */
  readonly port: number | null;
  /** The rule of nftables that has set it; null: none was seen. */
  readonly rule: DroppingRule | null;
}

/** An entry of ARP or neighbour discovery. */
export interface TracedHop {
  /** An IP address. */
  readonly address: string;
  /** Its MAC address, as the entry has it. */
  readonly mac: string;
  /** Whether a program has set it, so that the kernel never checks it. */
  readonly isPermanent: boolean;
}

/** A rule of any program. */
export interface DroppingRule {
  /** Family of its table: `ip`. */
  readonly family: string;
  /** Name of its table. */
  readonly table: string;
  /** Name of its chain. */
  readonly chain: string;
  /** The rule's position in the chain, from 1. Null: it is the chain's policy. 0: it is gone. */
  readonly position: number | null;
  /** The program that the chains on the way belong to, if their names tell. */
  readonly program: "ufw" | "firewalld" | null;
}

/** One of the kernel's counters. It counts packets of workloads, too. */
export interface KernelCount {
  /** As `nstat` calls it. */
  readonly name: string;
  /** By how much it has grown. */
  readonly packets: number;
  /** For people. */
  readonly meaning: string;
}
