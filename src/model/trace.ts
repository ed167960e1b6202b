import type { Id } from "../base/mod.ts";
import type { CheckedPath } from "./pair_check.ts";
import type { OpenPorts } from "./routes.ts";

/** What to trace. */
export interface TraceRequest {
  /** Where the probe starts: a workload's name, alias or address, a pod's address, or `host:HOSTNAME`. `web.shop` is `web` on `shop`. */
  readonly from: string;
  /** The same, or the address of a routed machine, or one outside. */
  readonly to: string;
  /** Absent: the probe is a ping. */
  readonly port?: number | undefined;
  /** Of the port; `tcp` by default. */
  readonly protocol?: "tcp" | "udp" | undefined;
  /** Whether names stand for their IPv6 addresses. */
  readonly ipv6?: boolean | undefined;
}

/** What a trace has found. */
export interface Trace {
  /** `unknown`: nothing has stopped the probe as far as it was seen, and its protocol needs no answer. */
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
  /** `name`, `network`, `rules`, `route`, `open`, `listener`, `answer`, `size`, or the name of a host or a workload. */
  readonly subject: string;
  /** `unknown`: it cannot be seen from here. */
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
  /** Source port of the probe, or the identifier of a ping. The packets that try sizes have the following ones. */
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
};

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
    | { readonly step: "look" | "end" }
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
}

/** A rule of any program. */
export interface DroppingRule {
  /** Family of its table: `ip`. */
  readonly family: string;
  /** Name of its table. */
  readonly table: string;
  /** Name of its chain. */
  readonly chain: string;
  /** Its place in the chain, from 1. Null: it is the chain's policy. 0: it is gone. */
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
