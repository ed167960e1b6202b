/** The result of a trace, from its plan and what the hosts have seen. */
import type { Trace, TraceStep } from "../../model/mod.ts";
import { hears } from "./arrival.ts";
import { findCause, isAnswered } from "./cause.ts";
import { isConnected, judgeConnection } from "./connection.ts";
import { judgeCount, passedIn } from "./count.ts";
import { bad, endedBy, ok, onManager, type TraceFinding, unknown, warn } from "./finding.ts";
import { crossesHosts, serviceWords, type TracePlan } from "./plan.ts";
import { judgeRules } from "./rules.ts";
import { withSlowPath } from "./slow_path.ts";
import { suspectSteps } from "./suspects.ts";
import {
  hasLeft,
  legsOf,
  type Observations,
  placeAt,
  PROTOCOLS,
  sightingsOn,
  type Sights,
  type TraceLeg,
} from "./way.ts";

/** For one address. Pure. */
export function judgeTrace(plan: TracePlan, seen: Observations): Trace {
  const probe = legsOf(plan, seen);
  const stop = findCause(probe.there, probe.back);
  const isCounted = passedIn("count", plan, seen) > 0;
  // What has stopped the probe is no cause if later packets have come through.
  const later = stop && legsOf(plan, seen, isConnected(seen) ? "syn" : "repeat");
  const { there, back } = later !== null && isAnswered(later.back) ? later : probe;
  const finding = findCause(there, back);
  if (finding?.cause === "rule") return endedBy(plan.steps, finding);
  const loss = stop === null || isCounted
    ? judgeCount(plan, seen)
    : unknown("loss", "not counted: no probe passes");
  // On a path that loses small packets, a large one or a handshake proves nothing by its loss.
  const results = "cause" in loss ? [loss] : finding !== null ? [finding] : [
    stop &&
    warn(
      stop.step.subject,
      `only for the first probes, from a port above 61000: ${stop.step.text}`,
    ),
    judgeSize(plan, seen),
    loss,
    judgeConnection(plan, seen),
  ];
  const steps = [
    ...plan.steps,
    judgeRules(plan).step,
    ...stepsOf(there, back, finding),
    ...suspectSteps(there),
  ];
  for (const result of results.filter((one) => one !== null)) {
    if ("cause" in result) {
      return endedBy(
        steps.filter(({ text }) => text !== result.step.text),
        withSlowPath(result, plan, seen),
      );
    }
    steps.push(result);
  }
  const how = plan.service.protocol === "icmp" ? "by" : "on";
  const summary = `${plan.from.label} reaches ${plan.to.label} ${how} ${serviceWords(plan)}.`;
  return { outcome: "reached", steps, summary, cause: null, remedy: null };
}

/** The lines for all that the probe and its answer have passed. */
function stepsOf(
  there: TraceLeg,
  back: TraceLeg,
  finding: TraceFinding | null,
): readonly TraceStep[] {
  const { plan, sides: [near, far], last } = there;
  const { from, to, service } = plan;
  const { route } = near.sight;
  if (route === null || last === null) return [];
  const { station, sighting, hasArrived } = last;
  // An answer to a probe that has not left its source is not the target's.
  if (station.place === "source" && sighting.hook === "input" && from.endpoint !== to.endpoint) {
    return [];
  }
  const steps = [
    ok(route, "route", `${from.label} sends from ${route.address} via ${route.interfaceName}`),
    ...station.side === near && back.last === null && finding?.step.subject === near.hostname
      ? []
      : departureSteps(there),
  ];
  if (hasArrived) {
    steps.push(
      ok(
        sighting,
        far.hostname,
        station.place === "host" ? "received" : `delivered to ${to.label}`,
      ),
    );
    if (to.kind === "host" && service.protocol !== "icmp" && from.endpoint !== to.endpoint) {
      steps.push(ok(sighting, "open", `${serviceWords(plan)} is open to ${plan.network.name}`));
    }
  } else if (
    to.kind !== "virtual" && hasLeft(sighting) && sighting.silentNeighbour === null &&
    station === there.stations.at(-1)
  ) {
    steps.push(ok(sighting, far.hostname, `forwarded via ${sighting.interfaceName}`));
  } else if (far.sight.problem !== null && back.last?.hasArrived) {
    steps.push(unknown(far.hostname, far.sight.problem));
  }
  const answer = back.last?.sighting;
  const isHeard = hasArrived && answer === undefined &&
    far.sight.listeners?.some((one) => hears(one, plan));
  if (service.protocol !== "icmp" && (answer?.packet === "answer" || isHeard)) {
    const port = hasArrived ? sighting.port : service.port;
    steps.push(
      ok(
        answer ?? sighting,
        "listener",
        `a socket is listening on port ${port}/${service.protocol}`,
      ),
    );
  }
  if (answer !== undefined && isAnswered(back)) {
    steps.push(ok(answer, "answer", `came back to ${from.label}`));
  } else if (isHeard && service.protocol === "udp") {
    steps.push(unknown("answer", "none, which is normal for UDP; the return path was not tested"));
  }
  return steps;
}

/** The lines for a probe that was seen to leave its host, or was seen on the other. */
function departureSteps(there: TraceLeg): readonly TraceStep[] {
  const [near, far] = there.sides;
  if (near === far) return [];
  const all = sightingsOn(there);
  const left = all.findLast(({ station, sighting }) =>
    station.side === near && station.isWrapped && hasLeft(sighting)
  )?.sighting;
  const proof = left ?? all.find(({ station }) => station.side === far)?.sighting;
  if (proof === undefined) return [];
  const isNamed = left !== undefined && near.sight.path === null && near.sight.detail !== undefined;
  return [
    ...isNamed ? [ok(left, "route", `${near.hostname} sends via ${left.interfaceName}`)] : [],
    ok(proof, near.hostname, `sent to ${far.hostname} ${carrierWords(there)}`),
  ];
}

function carrierWords({ plan, sides: [near] }: TraceLeg): string {
  const { path } = near.sight;
  if (path?.relayId) return `in ESP, via the relay ${plan.world.hostnameOf(path.relayId)}`;
  if (path !== null) {
    return `in ESP, ${path.way === "direct" ? "on the direct path" : "between sites"}`;
  }
  const last = placeAt({ side: near, place: "host" })?.sightings
    .findLast(({ packet, isWrapped }) => packet === "probe" && isWrapped);
  if (last === undefined) return "in VXLAN";
  return last.protocol === PROTOCOLS.esp ? "in ESP" : `in VXLAN, on UDP port ${last.port}`;
}

/** Null: the probe stays on one host, or leaves the network. */
export function judgeSize(plan: TracePlan, seen: Observations): TraceStep | TraceFinding | null {
  const { sender, receiver, hasTriedSizes, echo } = seen;
  const { network, from, to } = plan;
  if (!crossesHosts(plan) || sender.route === null) return null;
  const passedBytes = passedBytesOf(plan, seen);
  const { mtuBytes } = sender.route;
  if (passedBytes >= mtuBytes) {
    const echoed = echo?.steps.find(({ subject }) => subject === "size");
    if (echo?.cause === "mtu" && echoed !== undefined) {
      return {
        cause: "mtu",
        step: bad("size", `on the way back, ${echoed.text}`),
        summary: `Large packets reach ${to.label}, but replies to large pings are lost. The ` +
          `return path probably has a lower MTU than ${network.name}, so large responses hang.`,
        remedy: onManager(`agent network check ${network.name}`),
      };
    }
    const untried = [
      ...isEchoed(plan) || echoed?.state === "ok" ? [] : ["the way back"],
      ...plan.service.protocol === "udp" ? ["fragments"] : [],
    ];
    const rest = untried.length === 0 ? "" : `; not tried: ${untried.join(", ")}`;
    return ok(
      { passedBytes },
      "size",
      `packets of ${mtuBytes} bytes pass, which is the MTU${rest}`,
    );
  }
  if (!hasTriedSizes || (passedBytes === 0 && receiver.problem !== null)) {
    return unknown(
      "size",
      `large packets ${
        receiver.problem === null ? "were not tried" : "cannot be tested without the other host"
      }`,
    );
  }
  const passes = passedBytes === 0
    ? "only small packets pass"
    : `packets of ${passedBytes} bytes pass`;
  const isLowerable = sender.path === null && passedBytes > 0;
  return {
    cause: "mtu",
    step: bad("size", `${passes}, but those of ${mtuBytes} are lost`),
    summary: `The path from ${from.label} to ${to.label} has a lower MTU than ${network.name}, ` +
      "and no ICMP error reports it. Connections open, and then hang.",
    remedy: onManager(
      isLowerable
        ? `agent network update ${network.name} --mtu ${passedBytes}`
        : `agent network check ${network.name}`,
    ),
  };
}

/** The answer to a ping is as large as the ping, so that tries the way back, too. */
export function isEchoed({ service, to }: TracePlan): boolean {
  return service.protocol === "icmp" && to.kind !== "routed";
}

/** The largest packet that has passed. */
export function passedBytesOf(plan: TracePlan, { sender, receiver }: Sights): number {
  return isEchoed(plan) ? sender.passedBytes : Math.max(sender.passedBytes, receiver.passedBytes);
}
