/** What was seen on the way that changes a packet, or may take it out of sight. */
import type { TracedFilter, TraceRemedy, TraceStep } from "../../model/mod.ts";
import { shellWord } from "../mod.ts";
import { isOwnRule, listingOf, ruleWords } from "./drops.ts";
import { bad, ok, onHost, type TraceFinding, unknown } from "./finding.ts";
import {
  hasLeft,
  type LastSeen,
  nextWatched,
  placeAt,
  sightingsOn,
  type Station,
  subjectAt,
  type TraceLeg,
  whereAt,
  workloadAt,
} from "./way.ts";

/** A command for the namespace of a station. */
export function remedyAt({ plan }: TraceLeg, station: Station, command: string): TraceRemedy {
  const names: Partial<Record<Station["place"], string>> = {
    network: `agent-${plan.network.name}`,
    gateway: "agent_gateway",
    far: "agent_far",
  };
  const name = names[station.place];
  return {
    where: whereAt(plan, station),
    command: name === undefined ? command : `ip netns exec ${name} ${command}`,
  };
}

/** The changes of the probe's destination by other programs. The agent itself rewrites the packets between sites. */
function translationsOn(there: TraceLeg) {
  return sightingsOn(there).flatMap(({ station, sighting }) => {
    if (sighting.translation === undefined) return [];
    const { address, port, rule } = sighting.translation;
    if (isOwnRule(rule) || (station.isWrapped && station.side.sight.path !== null)) return [];
    const to = port === null ? address : `${address} port ${port}`;
    const by = rule === null ? "no matching nftables rule was seen" : ruleWords(rule);
    return [{
      station,
      sighting,
      rule,
      to,
      text: `${station.isWrapped ? "VXLAN is " : ""}redirected to ${to}: ${by}`,
    }];
  });
}

/** A line for each translation, and for each filter of tc or XDP. */
export function suspectSteps(there: TraceLeg): readonly TraceStep[] {
  const { plan, stations } = there;
  const places = new Map(stations.map((station) => [placeAt(station), station]));
  return [
    ...translationsOn(there).map(({ station, sighting, text }) =>
      ok(sighting, subjectAt(plan, station), text)
    ),
    ...[...places].flatMap(([place, station]) =>
      (place?.filters ?? []).map((one) =>
        unknown(
          subjectAt(plan, station),
          `has ${filterWords(one)}, which the trace cannot inspect`,
        )
      )
    ),
  ];
}

/** Takes the place of a finding that only follows from a redirect, and of an answer that the target has not sent. */
export function judgeRedirect(there: TraceLeg, finding: TraceFinding | null): TraceFinding | null {
  const { plan, last } = there;
  // A host translates for its published ports and for Services.
  const found = translationsOn(there).find(({ station }) =>
    station.isWrapped || workloadAt(plan, station) !== null
  );
  if (found === undefined || last?.sighting.hasPassed === false) return finding;
  const { station, rule, to, text } = found;
  const [subject, where] = [subjectAt(plan, station), whereAt(plan, station)];
  const redirects = `NAT ${where} redirects the probe to ${to}`;
  const remedy = {
    where,
    command: rule === null ? "iptables-legacy-save -t nat" : listingOf(rule),
  };
  if (finding === null) {
    if (station.place !== "source" || last?.hasArrived) return null;
    const summary = `${redirects}, which answers. The trace did not test whether it forwards ` +
      `connections to ${plan.to.label}.`;
    return { cause: "unseen", step: unknown(subject, text), summary, remedy, isUncertain: true };
  }
  const isAnswered = placeAt(station)?.sightings.some(({ packet }) => packet === "answer");
  if (isAnswered || (last?.hasArrived && station !== last.station)) return finding;
  const cause = station.isWrapped ? "host-firewall" : "workload-firewall";
  return {
    cause,
    step: bad(subject, text),
    summary: `${redirects}, and nothing accepts it there.`,
    remedy,
  };
}

function filterWords({ interfaceName, at, kind }: TracedFilter): string {
  if (at === "xdp") return `an XDP program on ${interfaceName}`;
  return at === "qdisc"
    ? `the ${kind} qdisc on ${interfaceName}`
    : `a tc filter (${kind}) at the ${at} of ${interfaceName}`;
}

function listingOfFilter({ interfaceName, at }: TracedFilter): string {
  const device = `dev ${shellWord(interfaceName)}`;
  if (at === "xdp") return `ip -d link show ${device}`;
  return at === "qdisc"
    ? `tc -s qdisc show ${device}`
    : `tc -s filter show ${device}${at === "root" ? "" : ` ${at}`}`;
}

/** For a packet that has left one namespace, and has not come to the next. Null: nothing stands out there. */
export function judgeGap(leg: TraceLeg, last: LastSeen): TraceFinding | null {
  if (!hasLeft(last.sighting)) return null;
  return strayLink(leg, last) ?? wrongNeighbour(leg, last) ?? filtered(leg, last);
}

/** Whether the packet is on its way from one host of a site to the other. */
function isCrossing({ sides: [near, far] }: TraceLeg, { side, isWrapped }: Station): boolean {
  return isWrapped && near !== far && side === near && near.sight.path === null;
}

function strayLink(
  leg: TraceLeg,
  { station, sighting: { interfaceName } }: LastSeen,
): TraceFinding | null {
  const [{ hostname, sight }, far] = leg.sides;
  const own = sight.detail?.underlay;
  if (
    !isCrossing(leg, station) || !own || interfaceName === null ||
    own.interfaceName === interfaceName
  ) return null;
  return {
    cause: "route",
    step: bad(hostname, `the ${leg.packet} leaves via ${interfaceName}, but does not arrive`),
    summary: `${hostname} sends to ${far.hostname} via ${interfaceName}, though its address ` +
      `${own.address} is on ${own.interfaceName}. That route is the likely cause: a VPN may ` +
      "have set it.",
    remedy: onHost(hostname, `ip rule; ip route show table all dev ${shellWord(interfaceName)}`),
  };
}

function wrongNeighbour(
  leg: TraceLeg,
  { station, sighting: { nextHop, interfaceName } }: LastSeen,
): TraceFinding | null {
  const { plan, sides: [, far] } = leg;
  const end = leg.packet === "probe" ? plan.to : plan.from;
  const owner = isCrossing(leg, station)
    ? { ...far.sight.detail?.underlay, label: far.hostname }
    : {
      address: `${end.address}`,
      mac: end.kind === "workload" ? end.endpoint?.mac : null,
      label: end.label,
    };
  if (!nextHop || !owner.mac || nextHop.address !== owner.address || nextHop.mac === owner.mac) {
    return null;
  }
  // Some clouds answer ARP for all machines with one address of their own.
  if (station.isWrapped && !nextHop.isPermanent) return null;
  const subject = subjectAt(plan, station);
  return {
    cause: "neighbour",
    step: bad(
      subject,
      `sends to ${nextHop.address} at ${nextHop.mac}, but ${owner.label} has ${owner.mac}`,
    ),
    summary:
      `${subject} has a wrong neighbour entry for ${owner.label}, so the ${leg.packet} goes to a different MAC address.`,
    remedy: remedyAt(
      leg,
      station,
      `ip neighbour delete ${nextHop.address} dev ${shellWord(interfaceName ?? "")}`,
    ),
  };
}

/** A frame with a wrong address comes as far as the bridge. So the entry is looked for where the packet began. */
export function judgeFirstHop(leg: TraceLeg, last: LastSeen): TraceFinding | null {
  const first = sightingsOn(leg).find(({ sighting }) => hasLeft(sighting));
  return first === undefined || last.station === leg.stations.at(-1)
    ? null
    : wrongNeighbour(leg, { ...first, hasArrived: false });
}

function filtered(leg: TraceLeg, { station, sighting }: LastSeen): TraceFinding | null {
  const isInbound = ({ at }: TracedFilter) => at === "xdp" || at === "ingress";
  const at = (one: Station | undefined, fits: (filter: TracedFilter) => boolean) =>
    one === undefined
      ? []
      : (placeAt(one)?.filters ?? []).filter(fits).map((filter) => ({ station: one, filter }));
  const found = [
    // The answer to ARP meets the inbound filters.
    ...at(
      station,
      (one) =>
        one.interfaceName === sighting.interfaceName &&
        (!isInbound(one) || sighting.silentNeighbour !== null),
    ),
    ...at(nextWatched(leg, station), isInbound),
  ];
  const [first] = found;
  if (first === undefined) return null;
  const words = found.map((one) => `${filterWords(one.filter)} ${whereAt(leg.plan, one.station)}`);
  const isBetween = isCrossing(leg, station);
  return {
    cause: isBetween ? "underlay" : "lost",
    step: bad(
      subjectAt(leg.plan, first.station),
      `the ${leg.packet} was last seen before ${filterWords(first.filter)}`,
    ),
    summary: `The ${leg.packet} was last seen ${whereAt(leg.plan, station)}, leaving via ` +
      `${sighting.interfaceName}. It may have been dropped or redirected by ` +
      `${words.join(", or by ")}${isBetween ? ", or by something between the hosts" : ""}.`,
    remedy: remedyAt(leg, first.station, listingOfFilter(first.filter)),
  };
}
