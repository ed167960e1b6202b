import type {
  NameLookup,
  SightDetail,
  SourceRoute,
  Trace,
  TraceCause,
  TracedConnection,
  TraceRemedy,
  TraceSight,
  TraceSighting,
  TraceStep,
} from "../../model/mod.ts";
import type { TraceNetwork } from "./world.ts";

/** Why a trace ends before its target. */
export interface TraceFinding {
  readonly cause: TraceCause;
  /** The last line. */
  readonly step: TraceStep;
  readonly summary: string;
  readonly remedy?: TraceRemedy | undefined;
  /** Present if nothing may be wrong. */
  readonly isUncertain?: true;
}

/** Something that a host has seen. A network stands for the cluster's state, which proves only names and rules. */
type Evidence =
  | TraceSighting
  | SourceRoute
  | NameLookup
  | TracedConnection
  | SightDetail
  | Pick<TraceSight, "passedBytes">
  | Trace
  | TraceNetwork;

/** A tick. It takes what it follows from, so the compiler refuses one for something that may not have been seen. */
export function ok(_evidence: Evidence, subject: string, text: string): TraceStep {
  return { subject, state: "ok", text };
}

export function warn(subject: string, text: string): TraceStep {
  return { subject, state: "warn", text };
}

export function bad(subject: string, text: string): TraceStep {
  return { subject, state: "bad", text };
}

export function unknown(subject: string, text: string): TraceStep {
  return { subject, state: "unknown", text };
}

export function onManager(command: string): TraceRemedy {
  return { where: "on a manager", command };
}

export function onHost(hostname: string, command: string): TraceRemedy {
  return { where: `on ${hostname}`, command };
}

/** The trace that ends with a finding. */
export function endedBy(before: readonly TraceStep[], finding: TraceFinding): Trace {
  const { cause, step, summary, remedy = null, isUncertain } = finding;
  const outcome = isUncertain ? "unknown" : "failed";
  return { outcome, steps: [...before, step], summary, cause, remedy };
}
