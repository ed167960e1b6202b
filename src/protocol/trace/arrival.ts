/** What the target has made of a probe. */
import type { TraceSighting } from "../../model/mod.ts";
import { addressIn } from "./ends.ts";
import { bad, onHost, onManager, type TraceFinding } from "./finding.ts";
import { countWords } from "./losses.ts";
import { commandOf, serviceWords, type TracePlan } from "./plan.ts";
import { placeAt, PROTOCOLS, type Station, type TraceLeg, whereAt } from "./way.ts";

/** Whether a socket at this address gets the probe. One at `::` takes IPv4 too, unless it has asked not to. */
export function hears(listener: string, { to: { address } }: TracePlan): boolean {
  return [`${address}`, "::", ...address.family === 4 ? ["0.0.0.0"] : []].includes(listener);
}

/** For a probe that has passed all filters of its target. Null: something listens, or that is not known. */
export function judgeListeners(
  { plan }: TraceLeg,
  station: Station,
  isRefused: boolean,
): TraceFinding | null {
  const { to, service: { protocol, port } } = plan;
  const { listeners } = station.side.sight;
  if (protocol === "icmp" || listeners === null) return null;
  if (!isRefused && listeners.some((one) => hears(one, plan))) return null;
  const where = whereAt(plan, station);
  const remedy = { where, command: `ss -ln${protocol === "tcp" ? "t" : "u"}p` };
  const service = serviceWords(plan);
  if (listeners.length === 0) {
    return {
      cause: "listener",
      step: bad("listener", `nothing is listening on ${service}`),
      summary: `The probe arrives, but nothing ${where} is listening on ${service}.`,
      remedy,
    };
  }
  // Only a socket at `::` can have asked not to get the probe.
  if (listeners.some((one) => hears(one, plan) && addressIn(one)?.family === to.address.family)) {
    return {
      cause: "listener",
      step: bad(
        "listener",
        `${service} is refused, though a socket listens on ${listeners.join(", ")}`,
      ),
      summary: `The probe arrives ${where}, but the kernel there refuses it. The server may be ` +
        "bound to a different interface.",
      remedy,
    };
  }
  const isLoopback = listeners.every((one) => one === "::1" || one.startsWith("127."));
  const isOtherFamily = listeners.every((one) => addressIn(one)?.family !== to.address.family);
  const only = isLoopback
    ? "loopback"
    : isOtherFamily
    ? "the other address family"
    : "other addresses";
  const all = to.address.family === 4 ? "0.0.0.0" : "::";
  return {
    cause: "listener",
    step: bad("listener", `port ${port} is bound only to ${only}: ${listeners.join(", ")}`),
    summary: `The probe arrives at ${to.address}, but the server ${where} listens only on ` +
      `${listeners.join(" and ")}. Configure it to listen on ${all}.`,
    remedy,
  };
}

/** For a probe that has arrived, and that the target's kernel has not answered. */
export function unanswered({ plan }: TraceLeg, station: Station): TraceFinding {
  const where = whereAt(plan, station);
  const isFull = placeAt(station)?.counted.some(({ name }) => name === "TcpExtListenOverflows");
  const guess = isFull
    ? "The server has probably stopped accepting connections."
    : station.side.sight.detail?.lacksRouteBack
    ? `There is no route back to ${plan.from.address}.`
    : plan.service.protocol === "icmp"
    ? "The target may be ignoring pings, or the return route may be wrong."
    : "The return route may be wrong.";
  return {
    cause: "lost",
    step: bad("answer", `${plan.to.label} sends none`),
    summary: `The probe arrives ${where}, but no reply is sent. ` +
      `${guess}${countWords(placeAt(station)?.counted ?? [])}`,
    remedy: { where, command: isFull ? "ss -lntp" : `ip route get ${plan.from.address}` },
  };
}

/** For a refusal that has come back from a place that was not watched. */
export function judgeRefusal(
  { plan, sides }: TraceLeg,
  { packet, protocol }: TraceSighting,
): TraceFinding {
  const { to, network, service, world } = plan;
  const remedy = world.onlyNodeId !== null && to.endpoint !== undefined
    ? onManager(commandOf(plan))
    : undefined;
  if (packet === "error") {
    return {
      cause: "refused",
      step: bad("answer", `an ICMP error says that ${to.label} cannot be reached`),
      summary:
        `A router on the way to ${to.label} has no route to it, or a firewall rejects the probe.`,
      remedy,
    };
  }
  const step = bad("answer", `${to.label} refuses ${serviceWords(plan)}`);
  // TCP itself refuses by a reset. ICMP comes from a filter.
  if (service.protocol === "tcp" && protocol !== PROTOCOLS.tcp) {
    const isHost = to.kind === "host";
    const { hostname } = sides[1];
    return {
      cause: "refused",
      step,
      summary: `A filter rejects the probe to ${to.label}.` +
        (isHost ? ` The host does that unless --open includes the port for ${network.name}.` : ""),
      remedy: isHost ? onHost(hostname, "agent host ls") : remedy,
    };
  }
  return {
    cause: "refused",
    step,
    summary: `${to.label} reports that ${serviceWords(plan)} is closed: nothing is listening at ` +
      `${to.address}, or a firewall rejects the probe.`,
    remedy,
  };
}
