import type { DialOrder, DialReport } from "./dial_trial.ts";
import type { CheckOrder, CheckReport } from "./pair_check.ts";
import type { SurveyOrder, SurveyReport } from "./prefix_uses.ts";
import type { CountOrder, CountReport } from "./rules.ts";
import type { DrainOrder, DrainReport } from "./services.ts";
import type { EchoReport, ProbeOrder, ProbeReport } from "./sites.ts";
import type { TraceOrder, TraceReport } from "./trace.ts";

/** What the leader can ask a host: the order on the host's stream, and the report with which the host answers. */
export interface Questions {
  /** Whether packets of a network pass to its other hosts. */
  readonly check: { readonly order: CheckOrder; readonly report: CheckReport };
  /** Whether an address answers that wants to be in the host's site. */
  readonly probe: { readonly order: ProbeOrder; readonly report: ProbeReport };
  /** Whether the host answers such a probe of its own address now. */
  readonly echo: { readonly order: ProbeOrder; readonly report: EchoReport };
  /** Which managers the host reaches. */
  readonly dial: { readonly order: DialOrder; readonly report: DialReport };
  /** What the rules of a network have counted. */
  readonly count: { readonly order: CountOrder; readonly report: CountReport };
  /** What the host would lose if some prefixes were closed. */
  readonly survey: { readonly order: SurveyOrder; readonly report: SurveyReport };
  /** Whether the host still uses a replica. */
  readonly drain: { readonly order: DrainOrder; readonly report: DrainReport };
  /** What becomes of a probe on the host. */
  readonly trace: { readonly order: TraceOrder; readonly report: TraceReport };
}

/** Names a question. */
export type QuestionKind = keyof Questions;
/** The order of a question. */
export type OrderOf<Kind extends QuestionKind> = Questions[Kind]["order"];
/** The report that answers it. */
export type ReportOf<Kind extends QuestionKind> = Questions[Kind]["report"];
