/** The result of a trace, from its plan and what the hosts have seen. */
import type { Trace, TraceStep } from "../../model/mod.ts";
import { hears, judgeListeners, judgeRefusal, unanswered } from "./arrival.ts";
import { judgeDrop, noWayOut } from "./drops.ts";
import { bad, endedBy, ok, onHost, onManager, type TraceFinding, unknown } from "./finding.ts";
import { beyond, judgeLoss } from "./losses.ts";
import { crossesHosts, serviceWords, type TracePlan } from "./plan.ts";
import { judgeRules } from "./rules.ts";
import { hasLeft, legsOf, placeAt, PROTOCOLS, type Sights, type TraceLeg } from "./way.ts";

/** All that a trace has found out. */
export interface Observations extends Sights {
  /** Whether larger packets were sent, too. */
  readonly hasTriedSizes: boolean;
}

/** Pure. */
export function judgeTrace(plan: TracePlan, seen: Observations): Trace {
  const { there, back } = legsOf(plan, seen);
  const finding = findCause(there, back);
  const rules = judgeRules(plan).step;
  if (finding?.cause === "rule") return endedBy(plan.steps, finding);
  const steps = [...plan.steps, rules, ...stepsOf(there, back)];
  if (finding !== null) return endedBy(steps, finding);
  const size = judgeSize(plan, seen);
  if (size !== null && "cause" in size) return endedBy(steps, size);
  const how = plan.service.protocol === "icmp" ? "by" : "on";
  return {
    outcome: "reached",
    steps: [...steps, ...size === null ? [] : [size]],
    summary: `${plan.from.label} reaches ${plan.to.label} ${how} ${serviceWords(plan)}.`,
    cause: null,
    remedy: null,
  };
}

/** What a further probe could change: `open` if the probe or its answer may still be on the way. */
export function progressOf(plan: TracePlan, sights: Sights): "through" | "stopped" | "open" {
  const { there, back } = legsOf(plan, sights);
  if (isAnswered(back)) return "through";
  const isDropped = [there, back].some(({ last }) => last?.sighting.droppedBy);
  if (isDropped || back.last?.hasArrived) return "stopped";
  return plan.service.protocol === "udp" && there.last?.hasArrived ? "through" : "open";
}

function isAnswered({ last }: TraceLeg): boolean {
  return last !== null && last.hasArrived && last.sighting.packet === "answer";
}

/** Null: the probe has reached its target. */
function findCause(there: TraceLeg, back: TraceLeg): TraceFinding | null {
  if (isAnswered(back)) return null;
  const [probe, answer] = [there.last, back.last];
  if (probe === null) return unsent(there);
  if (!probe.sighting.hasPassed) return judgeDrop(there, probe.station, probe.sighting);
  const isRefused = answer !== null && answer.sighting.packet !== "answer";
  if (probe.hasArrived) {
    const deaf = answer === null || isRefused
      ? judgeListeners(there, probe.station, isRefused)
      : null;
    if (deaf !== null) return deaf;
    if (answer === null) {
      if (there.plan.service.protocol !== "udp") return unanswered(there, probe.station);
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
      where: `${from.kind === "host" ? "on" : "in"} ${from.label}`,
      command: `ip address; ip route get ${to.address}`,
    },
  };
}

/** The lines for all that the probe and its answer have passed. */
function stepsOf(there: TraceLeg, back: TraceLeg): readonly TraceStep[] {
  const { plan, sides: [near, far], last } = there;
  const { from, to, service } = plan;
  const { route } = near.sight;
  if (route === null || last === null) return [];
  const steps = [
    ok("route", `${from.label} sends from ${route.address} by ${route.interfaceName}`),
  ];
  const isPast = last.station.side !== near ||
    back.last?.hasArrived === true && last.sighting.hasPassed;
  const isOut = hasLeft(last.sighting) && last.sighting.silentNeighbour === null;
  if (
    near !== far && (isPast || (isOut && last.station.isWrapped && near.sight.path?.way !== "none"))
  ) {
    steps.push(ok(near.hostname, `sent to ${far.hostname} ${carrierWords(there)}`));
  }
  if (last.hasArrived) {
    steps.push(
      ok(far.hostname, last.station.place === "host" ? "received" : `delivered to ${to.label}`),
    );
    if (to.kind === "host" && service.protocol !== "icmp" && from.endpoint !== to.endpoint) {
      steps.push(ok("open", `${serviceWords(plan)} is open to ${plan.network.name}`));
    }
  } else if (isOut && last.station === there.stations.at(-1)) {
    steps.push(ok(far.hostname, `sent on by ${last.sighting.interfaceName}`));
  } else if (far.sight.problem !== null && back.last?.hasArrived) {
    steps.push(unknown(far.hostname, far.sight.problem));
  }
  const isAccepted = back.last?.sighting.packet === "answer";
  const listener = far.sight.listeners?.find((one) => hears(one, plan));
  const isHeard = last.hasArrived && back.last === null && listener !== undefined;
  if (service.protocol !== "icmp" && (isAccepted || isHeard)) {
    steps.push(ok("listener", `something listens on ${serviceWords(plan)}`));
  }
  if (isAnswered(back)) steps.push(ok("answer", `came back to ${from.label}`));
  else if (isHeard && service.protocol === "udp") {
    steps.push(unknown("answer", "none, which UDP does not need; the way back was not tried"));
  }
  return steps;
}

function carrierWords({ plan, sides: [near] }: TraceLeg): string {
  const { path } = near.sight;
  if (path?.relayId) return `in ESP, by the relay ${plan.world.hostnameOf(path.relayId)}`;
  if (path !== null) {
    return `in ESP, ${path.way === "direct" ? "on the direct path" : "between sites"}`;
  }
  const last = placeAt({ side: near, place: "host" })?.sightings
    .findLast(({ packet, isWrapped }) => packet === "probe" && isWrapped);
  if (last === undefined) return "in VXLAN";
  return last.protocol === PROTOCOLS.esp ? "in ESP" : `in VXLAN, on UDP port ${last.port}`;
}

/** Null: the probe stays on one host, or leaves the network. */
function judgeSize(plan: TracePlan, seen: Observations): TraceStep | TraceFinding | null {
  const { sender, receiver, hasTriedSizes } = seen;
  const { network, from, to } = plan;
  if (!crossesHosts(plan) || sender.route === null) return null;
  const passedBytes = passedBytesOf(plan, seen);
  const { mtuBytes } = sender.route;
  if (passedBytes >= mtuBytes) {
    return ok("size", `packets of ${mtuBytes} bytes pass, which is the MTU`);
  }
  if (!hasTriedSizes || (passedBytes === 0 && receiver.problem !== null)) {
    return unknown("size", "large packets cannot be tried without the other host");
  }
  const passes = passedBytes === 0
    ? "only small packets pass"
    : `packets of ${passedBytes} bytes pass`;
  const isLowerable = sender.path === null && passedBytes > 0;
  return {
    cause: "mtu",
    step: bad("size", `${passes}, and those of ${mtuBytes} are lost`),
    summary:
      `The path from ${from.label} to ${to.label} is narrower than the MTU of ${network.name}, ` +
      "and no ICMP says so. Connections begin, and then hang.",
    remedy: onManager(
      isLowerable
        ? `agent network update ${network.name} --mtu ${passedBytes}`
        : `agent network check ${network.name}`,
    ),
  };
}

/** The largest packet that has passed. The answer to a ping is as large as the ping, so that tries the way back, too. */
export function passedBytesOf({ service, to }: TracePlan, { sender, receiver }: Sights): number {
  const isEchoed = service.protocol === "icmp" && to.kind !== "routed";
  return isEchoed ? sender.passedBytes : Math.max(sender.passedBytes, receiver.passedBytes);
}
