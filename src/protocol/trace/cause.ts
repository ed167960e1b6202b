/** Why one packet has not reached its target, or its answer the source. */
import { judgeListeners, judgeRefusal, unanswered } from "./arrival.ts";
import { noWayOut } from "./drops.ts";
import { bad, onHost, type TraceFinding, unknown } from "./finding.ts";
import { beyond, judgeLoss } from "./losses.ts";
import { type TracePlan, whereIs } from "./plan.ts";
import { judgeVirtual } from "./services.ts";
import { judgeRedirect } from "./suspects.ts";
import { legsOf, placeAt, type Sights, type TraceLeg } from "./way.ts";

/** What a further probe could change: `open` if the probe or its answer may still be on the way. */
export function progressOf(plan: TracePlan, sights: Sights): "through" | "stopped" | "open" {
  const { there, back } = legsOf(plan, sights);
  if (isAnswered(back)) return "through";
  const isDropped = [there, back].some(({ last }) => last?.sighting.droppedBy);
  if (isDropped || back.last?.hasArrived) return "stopped";
  return plan.service.protocol === "udp" && there.last?.hasArrived && back.last === null
    ? "through"
    : "open";
}

/** Whether the answer has come to the source. */
export function isAnswered({ last }: TraceLeg): boolean {
  return last !== null && last.hasArrived && last.sighting.packet === "answer";
}

/** Null: the probe has reached its target. */
export function findCause(there: TraceLeg, back: TraceLeg): TraceFinding | null {
  return judgeRedirect(there, findEnd(there, back));
}

function findEnd(there: TraceLeg, back: TraceLeg): TraceFinding | null {
  if (isAnswered(back)) return null;
  const [probe, answer] = [there.last, back.last];
  if (probe === null) return unsent(there);
  if (!probe.sighting.hasPassed) return judgeLoss(there, probe);
  if (there.plan.to.kind === "virtual" && answer?.sighting.hasPassed !== false) {
    return judgeVirtual(there, back);
  }
  const isRefused = answer !== null && answer.sighting.packet !== "answer";
  if (probe.hasArrived) {
    const deaf = answer === null || isRefused
      ? judgeListeners(there, probe.station, isRefused)
      : null;
    if (deaf !== null) return deaf;
    if (answer === null) {
      if (
        there.plan.service.protocol !== "udp" || probe.station.side.sight.detail?.lacksRouteBack
      ) return unanswered(there, probe.station);
      return probe.station.side.sight.listeners === null ? beyond(there, probe) : null;
    }
  }
  if (answer !== null && !isRefused) return judgeLoss(back, answer);
  // The error of a kernel on the way only repeats what was seen there.
  const loss = judgeLoss(there, probe);
  const isOutOfSight = probe.hasArrived || loss.cause === "unseen" || loss.cause === "way-back";
  if (answer === null || !isOutOfSight) return loss;
  return judgeRefusal(there, answer.sighting);
}

/** The probe was seen nowhere. */
function unsent(there: TraceLeg): TraceFinding {
  const { plan, sides: [near], stations: [first] } = there;
  const { from, to } = plan;
  const problem = near.sight.problem ??
    (first && placeAt(first)?.blindness ? `cannot watch: ${placeAt(first)?.blindness}` : null);
  if (problem !== null) {
    return {
      cause: "unseen",
      step: unknown(near.hostname, problem),
      summary: `No probe was sent, because ${near.hostname} ${problem}.`,
      remedy: onHost(near.hostname, "agent status"),
      isUncertain: true,
    };
  }
  const step = bad("route", `${from.label} has none to ${to.address}`);
  if (to.kind === "outside") return noWayOut(plan, step);
  return {
    cause: "route",
    step,
    summary: `${from.label} cannot send to ${to.address}: its link is down, or its route is gone.`,
    remedy: {
      where: whereIs(from),
      command: `ip address; ip route get ${to.address}`,
    },
  };
}
