/** A trace probes and watches namespaces. A sandbox or a virtual machine in one of them has a network stack that it cannot see. */
import type { GuestKind, Trace, TraceCause, TracePlace, TraceSight } from "../../model/mod.ts";
import { endedBy, unknown, warn } from "./finding.ts";
import { serviceWords, type TracePlan } from "./plan.ts";
import { judgeRules } from "./rules.ts";
import type { Sights } from "./way.ts";

const WORDS: Readonly<Record<GuestKind, string>> = {
  gvisor: "runs in gVisor, which has its own network stack",
  redirected: "has a tc filter that passes its packets to a guest",
  routed: "routes its address to a guest",
};

/** The causes that a trace finds in the target's namespace, which say nothing about a guest there. */
const IN_TARGET: readonly (TraceCause | null)[] = [
  "listener",
  "lost",
  "route",
  "way-back",
  "workload-firewall",
];

/** The trace, without a verdict that it cannot give for a guest in its source. Pure. */
export function withSourceGuest(trace: Trace, plan: TracePlan, { sender }: Sights): Trace {
  const { from, to } = plan;
  const guest = guestAt(sender, "source");
  if (guest === undefined) return trace;
  if (guest === "routed") {
    return trace.outcome !== "reached" ? trace : {
      ...trace,
      steps: [...trace.steps, warn(from.label, `${WORDS[guest]}, which was not probed`)],
      summary:
        `The namespace of ${trace.summary} The guest's own routes and firewall were not tested.`,
    };
  }
  const { step, refusal } = judgeRules(plan);
  // A refusal with a different line holds only if a probe confirms it.
  if (refusal?.step.text === step.text) return endedBy(plan.steps, refusal);
  return endedBy([...plan.steps, step], {
    cause: "unseen",
    step: unknown(from.label, WORDS[guest]),
    summary: `The trace cannot send a probe from the guest in ${from.label}, so it does not know ` +
      `whether that reaches ${to.label}. Try ${serviceWords(plan)} from inside the guest.`,
    isUncertain: true,
  });
}

/** The trace to one address, without a failure that it cannot prove for a guest there. Pure. */
export function withTargetGuest(trace: Trace, plan: TracePlan, { receiver }: Sights): Trace {
  const { to } = plan;
  const guest = guestAt(receiver, "target");
  if (guest === undefined || guest === "routed" || !IN_TARGET.includes(trace.cause)) return trace;
  return endedBy(trace.steps.filter(({ state }) => state !== "bad"), {
    cause: "unseen",
    step: unknown(to.label, WORDS[guest]),
    summary:
      `The probe was not accepted, and the trace cannot look into the guest in ${to.label}. ` +
      `Check there that a server listens on ${serviceWords(plan)}.`,
    isUncertain: true,
  });
}

function guestAt({ places }: TraceSight, wanted: TracePlace): GuestKind | undefined {
  return places.find(({ place }) => place === wanted)?.guest;
}
