import type { Id } from "../base/mod.ts";
import type { ConnectionsOrder, ConnectionsReport } from "./connections/connections.ts";
import type { DeviceOrder, DeviceReport } from "./devices/devices.ts";
import type { DialOrder, DialReport } from "./dial_trial.ts";
import type { CheckOrder, CheckReport } from "./pair_check.ts";
import type { SurveyOrder, SurveyReport } from "./prefix_uses.ts";
import type { CountOrder, CountReport } from "./rules.ts";
import type { DrainOrder, DrainReport, PortOrder, PortReport } from "./services.ts";
import type {
  EchoReport,
  ProbeOrder,
  ProbeReport,
  TransportOrder,
  TransportReport,
} from "./sites.ts";
import type { TraceOrder, TraceReport } from "./trace.ts";

/** What the leader can ask a host: the order on the host's stream, and the report with which the host answers. */
export interface Questions {
  /** Whether packets of a network pass to its other hosts. */
  readonly check: { readonly order: CheckOrder; readonly report: CheckReport };
  /** Whether an address answers that wants to be in the host's site. */
  readonly probe: { readonly order: ProbeOrder; readonly report: ProbeReport };
  /** Whether the host answers such a probe of its own address now. */
  readonly echo: { readonly order: ProbeOrder; readonly report: EchoReport };
  /** Whether ESP, or UDP between sites, passes to a different host. */
  readonly transport: { readonly order: TransportOrder; readonly report: TransportReport };
  /** Which managers the host reaches. */
  readonly dial: { readonly order: DialOrder; readonly report: DialReport };
  /** What the rules of a network have counted. */
  readonly count: { readonly order: CountOrder; readonly report: CountReport };
  /** What the host would lose if some prefixes were closed. */
  readonly survey: { readonly order: SurveyOrder; readonly report: SurveyReport };
  /** Whether other programs on the host have some ports. */
  readonly ports: { readonly order: PortOrder; readonly report: PortReport };
  /** Whether the host still uses a replica. */
  readonly drain: { readonly order: DrainOrder; readonly report: DrainReport };
  /** What becomes of a probe on the host. */
  readonly trace: { readonly order: TraceOrder; readonly report: TraceReport };
  /** What the host's agent has logged. */
  readonly log: { readonly order: LogOrder; readonly report: LogReport };
  /** Whether the host can run a tunnel for devices, and what that tunnel has now. */
  readonly devices: { readonly order: DeviceOrder; readonly report: DeviceReport };
  /** Whether hosts that the leader no longer hears still answer on a network. */
  readonly liveness: { readonly order: LivenessOrder; readonly report: LivenessReport };
  /** What the host's connection log has. */
  readonly connections: { readonly order: ConnectionsOrder; readonly report: ConnectionsReport };
}

/** Names a question. */
export type QuestionKind = keyof Questions;
/** The order of a question. */
export type OrderOf<Kind extends QuestionKind> = Questions[Kind]["order"];
/** The report that answers it. */
export type ReportOf<Kind extends QuestionKind> = Questions[Kind]["report"];

/** The leader's request for the end of an agent's log. */
export interface LogOrder {
  /** Identifies the request. */
  readonly orderId: Id;
  /** Number of lines. */
  readonly tail: number;
}

/** The end of an agent's log. */
export interface NodeLog {
  /** Oldest first. Most are JSON objects. Secrets are redacted, and control characters are escaped. */
  readonly lines: readonly string[];
  /** Whether the size limit left out some of the requested lines. */
  readonly truncated: boolean;
}

/** `POST /v1/self/log`: the answer to a {@linkcode LogOrder}. */
export interface LogReport extends NodeLog {
  /** Version of the format. */
  readonly v: 1;
  /** From the request. */
  readonly orderId: Id;
  /** Why the log could not be read. */
  readonly problem?: string | undefined;
}

/** The leader asks a member to send echo requests to other hosts of a network. */
export interface LivenessOrder {
  /** Identifies the request. */
  readonly orderId: Id;
  /** The network on which to probe. */
  readonly networkId: Id;
  /** The member's endpoint to which the replies go. */
  readonly endpointId: Id;
  /** The hosts to probe. */
  readonly nodeIds: readonly Id[];
}

/** What a member has found out. A host that it could not probe is in neither list. */
export interface LivenessResult {
  /** The hosts that have replied. */
  readonly answered: readonly Id[];
  /** The hosts that have replied to none of the requests. */
  readonly unanswered: readonly Id[];
}

/** `POST /v1/self/liveness`: the answer to a {@linkcode LivenessOrder}. */
export interface LivenessReport extends LivenessResult {
  /** Version of the format. */
  readonly v: 1;
  /** From the request. */
  readonly orderId: Id;
}
