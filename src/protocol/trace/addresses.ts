/** One result from the traces to all addresses of a name. */
import type { Trace, TraceStep } from "../../model/mod.ts";
import { judgeClient } from "./client.ts";
import { endedBy, ok, unknown, warn } from "./finding.ts";
import { judgeLookup } from "./lookup.ts";
import { serviceWords, type TracePlan } from "./plan.ts";
import type { Sights } from "./way.ts";

/** The trace to one address. */
export interface TracedAddress {
  readonly plan: TracePlan;
  readonly sights: Sights;
  readonly trace: Trace;
}

/** Maximum number of untried addresses that are named. */
const NAMED = 8;
/** Minimum number of addresses at which an answer of DNS may have been cut. */
const MAYBE_CUT = 16;

/** Whether a client learns of the failure at once, and so goes on to the next address. */
export function isRefusal({ trace: { cause }, sights: { sender } }: TracedAddress): boolean {
  return cause === "listener" || cause === "refused" ||
    (cause === "route" && sender.route === null);
}

/** It has the lines of the worst address that clients get, and one line for each other. `first` has resolved the name. */
export function joinAddresses(
  first: TracedAddress,
  others: readonly TracedAddress[],
  untried: readonly TracePlan[],
): Trace {
  const all = [first, ...others];
  const used = usedByClients(first, all);
  const isFallback = (one: TracedAddress) =>
    one.plan.to.address.family !== first.plan.to.address.family && isRefusal(one);
  const having = (outcome: Trace["outcome"]) =>
    used.find((one) => one.trace.outcome === outcome && !isFallback(one));
  const main = having("failed") ?? having("unknown") ?? used[0] ?? first;
  const { trace, plan } = main;
  const lookup = judgeLookup(first.plan, first.sights);
  const stepsWith = (...lines: TraceStep[]) =>
    trace.steps.toSpliced(
      plan.steps.length,
      0,
      ...lines,
      ...judgeClient(first.plan, first.sights),
      ...all.filter((one) => one !== main).map((one) => lineOf(one, used)),
      ...untriedLines(untried),
    );
  if (lookup !== null && "cause" in lookup) {
    return trace.outcome === "reached"
      ? endedBy(stepsWith(), lookup)
      : { ...trace, steps: stepsWith(warn("lookup", lookup.step.text)) };
  }
  const steps = stepsWith(...lookup === null ? [] : [lookup]);
  if (all.length === 1) return { ...trace, steps };
  const working = all.filter((one) => one.trace.outcome === "reached").length;
  const share = `${working} of ${all.length} addresses that were tried`;
  if (trace.outcome !== "reached") {
    const isRetried = plan.service.protocol === "tcp" && plan.to.kind !== "virtual" &&
      untried.some(({ to }) => to.kind === "virtual");
    const retry = isRetried
      ? " If a replica does not accept a SYN, the service tries the next one after a second."
      : "";
    return {
      ...trace,
      steps,
      summary: working === 0
        ? trace.summary
        : `${trace.summary} ${plan.from.label} reaches only ${share}.${retry}`,
    };
  }
  const how = plan.service.protocol === "icmp" ? "by" : "on";
  const note = used.some(isFallback)
    ? " IPv6 is refused, so a client fails unless it falls back to IPv4."
    : "";
  return {
    ...trace,
    steps,
    summary: `${plan.from.label} reaches ${plan.to.asked ?? plan.to.label} ${how} ${
      serviceWords(plan)
    }, at ${share}.${note}`,
  };
}

/** The name server leaves out the replicas that are not ready. */
function usedByClients(
  { sights: { sender } }: TracedAddress,
  all: readonly TracedAddress[],
): readonly TracedAddress[] {
  const lookup = sender.detail?.lookup;
  const given = lookup && "addresses" in lookup && lookup.addresses.length < MAYBE_CUT
    ? lookup.addresses
    : [];
  const used = all.filter(({ plan }) => given.includes(`${plan.to.address}`));
  return used.length === 0 || used.some(({ plan }) => plan.to.kind === "virtual") ? all : used;
}

function addressWords({ to: { label, address } }: TracePlan): string {
  return `${label} at ${address}${address.family === 6 ? " (IPv6)" : ""}`;
}

function lineOf(one: TracedAddress, used: readonly TracedAddress[]): TraceStep {
  const { plan, trace } = one;
  const what = `${addressWords(plan)}${
    used.includes(one) ? "" : ", which currently receives no connections"
  }`;
  const telling = trace.outcome === "reached"
    ? trace.steps.findLast(({ state }) => state === "warn")
    : trace.steps.at(-1);
  if (telling === undefined) return ok(trace, "address", `${what}: reached`);
  return (trace.outcome === "unknown" ? unknown : warn)(
    "address",
    `${what}: ${telling.subject}: ${telling.text}`,
  );
}

function untriedLines(untried: readonly TracePlan[]): readonly TraceStep[] {
  if (untried.length === 0) return [];
  const more = untried.length > NAMED ? `, and ${untried.length - NAMED} more` : "";
  return [
    unknown("address", `not tried: ${untried.slice(0, NAMED).map(addressWords).join(", ")}${more}`),
  ];
}
