/** How many of the counted probes were lost, and where. */
import type { CountRound, TraceStep } from "../../model/mod.ts";
import { judgeDrop } from "./drops.ts";
import { bad, ok, onManager, type TraceFinding, unknown, warn } from "./finding.ts";
import { COUNT_ROUNDS, TRACE_LIMITS } from "./limits.ts";
import { judgeLoss } from "./losses.ts";
import { commandOf, type TracePlan } from "./plan.ts";
import { legsOf, type Observations, sightingsOn, type Sights, whyUntried } from "./way.ts";

/** Minimum number of lost probes, in both rounds together, that is a fault: about a tenth. */
const FAULTY_LOSS = 6;

/** Datagrams end on the other host, which counts them. The source counts the answers to all other probes. */
export function passedIn(
  round: CountRound,
  { service }: TracePlan,
  { sender, receiver }: Sights,
): number {
  return (service.protocol === "udp" ? receiver : sender).detail
    ?.passed[COUNT_ROUNDS.indexOf(round)] ?? 0;
}

/** A loss is a fault only if both rounds have it. */
export function judgeCount(plan: TracePlan, seen: Observations): TraceStep | TraceFinding {
  const { rounds = [], sender: { detail } } = seen;
  if (rounds.length === 0 || detail === undefined) {
    return unknown(
      "loss",
      `not counted: ${whyUntried(plan, seen) ?? "the server would receive the datagrams"}`,
    );
  }
  const losses = rounds.map((round) => TRACE_LIMITS.ports - passedIn(round, plan, seen));
  const [sent, lost] = [rounds.length * TRACE_LIMITS.ports, losses.reduce((sum, one) => sum + one)];
  const how = plan.service.protocol === "udp" ? "on the forward path" : "there and back";
  if (lost === 0) return ok(detail, "loss", `none of ${sent} probes, ${how}`);
  const share = `${lost} of ${sent} probes are lost (${Math.round(100 * lost / sent)} %)`;
  if (lost < FAULTY_LOSS || losses.length < 2 || losses.includes(0)) {
    return warn("loss", `${share}, ${how}`);
  }
  const found = locate(plan, seen);
  const summary = `From ${plan.from.label} to ${plan.to.label}, ${share}.`;
  if (found !== null) {
    const step = bad(found.step.subject, `${share}; ${found.step.text}`);
    return {
      cause: found.cause,
      step,
      summary: `${summary} For those: ${found.summary}`,
      remedy: found.remedy,
    };
  }
  return {
    cause: "lost",
    step: bad("loss", `${share}, ${how}`),
    summary: `${summary} The trace could not determine where.`,
    remedy: plan.world.onlyNodeId === null ? undefined : onManager(commandOf(plan)),
  };
}

/** The place after which the most packets of the second round are missing. Null: it is not in sight. */
function locate(plan: TracePlan, seen: Observations): TraceFinding | null {
  const { there, back } = legsOf(plan, seen, "repeat");
  const all = (plan.service.protocol === "udp" ? [there] : [there, back])
    .flatMap((leg) =>
      sightingsOn(leg).map((one) => ({ leg, ...one, packets: one.sighting.packets ?? 0 }))
    );
  const dropped = all.find(({ sighting, packets }) => !sighting.hasPassed && packets > 1);
  if (dropped !== undefined) {
    const finding = judgeDrop(dropped.leg, dropped.station, dropped.sighting);
    return {
      ...finding,
      summary:
        `${finding.summary} If this is a rate limit, the probes themselves may have exceeded it.`,
    };
  }
  const passed = all.filter(({ sighting }) => sighting.hasPassed);
  const reaching = (at: number) =>
    Math.min(
      TRACE_LIMITS.ports,
      Math.max(passedIn("repeat", plan, seen), ...passed.slice(at).map(({ packets }) => packets)),
    );
  const [worst] = passed.map((one, at) => ({ ...one, missing: reaching(at) - reaching(at + 1) }))
    .sort((one, other) => other.missing - one.missing);
  if (worst === undefined || worst.missing < 2) return null;
  const finding = judgeLoss(worst.leg, { ...worst, hasArrived: false });
  return finding.cause === "unseen" || finding.cause === "way-back" ? null : finding;
}
