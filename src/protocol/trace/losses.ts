/** The cause, if no filter has dropped a packet and it has not arrived. */
import type { KernelCount, TraceSighting } from "../../model/mod.ts";
import { CARRIER_PORT, subnetsOf } from "../mod.ts";
import { judgeDrop } from "./drops.ts";
import { bad, onHost, onManager, type TraceFinding, unknown } from "./finding.ts";
import { commandOf } from "./plan.ts";
import { judgeFirstHop, judgeGap, remedyAt } from "./suspects.ts";
import {
  hasLeft,
  type LastSeen,
  nextWatched,
  placeAt,
  PROTOCOLS,
  type Side,
  type Station,
  type TraceLeg,
  workloadAt,
} from "./way.ts";

/** Why a packet has not come further than where it was last seen. */
export function judgeLoss(leg: TraceLeg, last: LastSeen): TraceFinding {
  const { station, sighting } = last;
  const misaddressed = judgeFirstHop(leg, last);
  if (misaddressed !== null) return misaddressed;
  if (!sighting.hasPassed) return judgeDrop(leg, station, sighting);
  const [near, far] = leg.sides;
  const isOutbound = near !== far && station.side === near && hasLeft(sighting);
  const isOfService = leg.plan.to.kind === "service";
  const isBeyond = hasLeft(sighting) &&
    (station === leg.stations.at(-1) || (isOfService && station.place === "host"));
  if (isOfService && station.place === "network" && sighting.hook === "input") {
    return untranslated(leg);
  }
  const isHandedOn = isOutbound && (station.isWrapped || station.place === "network");
  const keyless = isHandedOn ? lacksKey(leg, near, "XfrmOut") : null;
  if (keyless !== null) return keyless;
  if (sighting.silentNeighbour !== null) return judgeGap(leg, last) ?? noNeighbour(leg, last);
  if (isOutbound && station.isWrapped) return betweenHosts(leg, last);
  if (isBeyond && leg.packet === "probe") return beyond(leg, last);
  return judgeGap(leg, last) ?? lost(leg, last);
}

/** The range of Services has a route into the network, where it ends. */
function untranslated({ plan: { to }, sides: [{ hostname }] }: TraceLeg): TraceFinding {
  return {
    cause: "route",
    step: bad(hostname, `nothing has translated ${to.label} to a pod's address`),
    summary: `No Service has this address and port, or kube-proxy is not working on ${hostname}.`,
    remedy: { where: "with kubectl", command: "kubectl get services --all-namespaces" },
  };
}

function nounOf({ packet }: TraceLeg): string {
  return packet === "probe" ? "the probe" : "the answer";
}

function countsOf(side: Side, ...places: readonly Station["place"][]): readonly KernelCount[] {
  return places.flatMap((place) => placeAt({ side, place })?.counted ?? []);
}

/** A sentence with a space before it, or nothing. */
export function countWords(counts: readonly KernelCount[]): string {
  const words = counts.map(({ name, packets, meaning }) => `${packets} × ${name} (${meaning})`);
  return counts.length === 0
    ? " The kernel counted no drops there."
    : ` Kernel counters there during the trace: ${words.join("; ")}.`;
}

function lacksKey(leg: TraceLeg, side: Side, prefix: "XfrmIn" | "XfrmOut"): TraceFinding | null {
  const counts = countsOf(side, "host", "far").filter(({ name }) => name.startsWith(prefix));
  if (counts.length === 0) return null;
  const [near, far] = leg.sides;
  const text = prefix === "XfrmOut"
    ? `has no key to encrypt ${nounOf(leg)} for ${far.hostname}`
    : `has no key that matches the ESP packets from ${near.hostname}`;
  return {
    cause: "key",
    step: bad(side.hostname, text),
    summary: `${side.hostname} ${text}. Nothing is sent in the clear.${countWords(counts)} Lost ` +
      "keys are restored automatically, unless a program keeps deleting them.",
    remedy: onHost(side.hostname, "agent status"),
  };
}

function noNeighbour(leg: TraceLeg, { station, sighting }: LastSeen): TraceFinding {
  const { silentNeighbour, interfaceName } = sighting;
  const workload = workloadAt(leg.plan, station);
  const subject = workload ?? station.side.hostname;
  return {
    cause: "neighbour",
    step: bad(subject, `${silentNeighbour} does not answer on ${interfaceName}`),
    summary: `${subject} cannot forward ${nounOf(leg)}: no machine on ${interfaceName} responds ` +
      `for ${silentNeighbour}. That machine may be off, or not on this link.`,
    remedy: {
      where: `${workload === null ? "on" : "in"} ${subject}`,
      command: "ip neighbour",
    },
  };
}

function betweenHosts(leg: TraceLeg, last: LastSeen): TraceFinding {
  const { sighting } = last;
  const { network, world } = leg.plan;
  const [near, far] = leg.sides;
  const sealed = sealedDrop(leg, near, ["output", "postrouting"]) ??
    sealedDrop(leg, far, ["prerouting", "input"]);
  if (sealed !== null) return sealed;
  const check = onManager(`agent network check ${network.name}`);
  const { path } = near.sight;
  const relay = path?.relayId ? world.hostnameOf(path.relayId) : null;
  const sent = `${nounOf(leg)} left ${near.hostname}, but did not arrive`;
  if (path?.way === "none") {
    return {
      cause: "path",
      step: bad(near.hostname, `has no path to ${far.hostname}`),
      summary: `${near.hostname} and ${far.hostname} have no direct path, and no relay that both ` +
        `reach. Check that the relays are running and reachable on UDP port ${CARRIER_PORT}.`,
      remedy: check,
    };
  }
  const blindness = placeAt({ side: far, place: "host" })?.blindness ?? null;
  const problem = far.sight.problem ?? (blindness && `cannot watch: ${blindness}`);
  if (problem !== null) return unseen(leg, far.hostname, problem);
  const keyless = lacksKey(leg, far, "XfrmIn");
  if (keyless !== null) return keyless;
  if (path !== null) {
    const way = relay === null ? "The direct path" : `The path via the relay ${relay}`;
    const isDead = path.relayId !== null && world.isSilent(path.relayId);
    return {
      cause: "path",
      step: bad(far.hostname, sent),
      summary: `${way} from ${near.hostname} to ${far.hostname} loses packets. ` +
        (isDead
          ? `${relay} does not answer the leader either.`
          : `It uses UDP port ${CARRIER_PORT}.`),
      remedy: check,
    };
  }
  const suspect = judgeGap(leg, last);
  if (suspect !== null) return suspect;
  const isRead = leg.sides.every((side) => placeAt({ side, place: "host" })?.filters !== undefined);
  const [hop, peer] = [sighting.nextHop, far.sight.detail?.underlay];
  const arp = hop && peer?.mac && hop.address === peer.address && hop.mac !== peer.mac
    ? ` The ARP entry may also be wrong: ${near.hostname} sends to ${hop.mac}, but ` +
      `${far.hostname} has ${peer.mac}.`
    : "";
  const example = sighting.round === "repeat"
    ? "a faulty or overloaded link"
    : "a cloud security group";
  const carrier = sighting.protocol === PROTOCOLS.esp
    ? "ESP (IP protocol 50)"
    : `UDP port ${sighting.port}`;
  return {
    cause: "underlay",
    step: bad(far.hostname, sent),
    summary: `The ${leg.packet} leaves ${near.hostname} via ${sighting.interfaceName}. Probably ` +
      `something between ${near.hostname} and ${far.hostname} drops ${carrier}, such as ` +
      `${example}.${arp} On the hosts, the trace could not inspect ` +
      `${isRead ? "eBPF at tcx" : "tc, eBPF"} or netdev chains.` +
      countWords([...countsOf(near, "host"), ...countsOf(far, "host")]),
    remedy: check,
  };
}

/** Whether a host drops the ESP of the pair. Some of that may have been within a hook when the host looked. */
function sealedDrop(
  leg: TraceLeg,
  side: Side,
  hooks: readonly TraceSighting["hook"][],
): TraceFinding | null {
  const station = { side, place: "host", isWrapped: true } as const;
  const samples =
    placeAt(station)?.sightings.filter(({ packet, hook }) =>
      packet === "sealed" && hooks.includes(hook)
    ) ?? [];
  const dropped = samples.find(({ droppedBy }) => droppedBy !== null) ??
    samples.find(({ hook }) => !samples.some((one) => one.hook === hook && one.hasPassed));
  return dropped === undefined ? null : judgeDrop(leg, station, dropped);
}

/** The packet has gone to a host that takes no part. */
function unseen({ plan }: TraceLeg, hostname: string, problem: string): TraceFinding {
  const isUdp = plan.service.protocol === "udp";
  return {
    cause: "unseen",
    step: unknown(hostname, problem),
    summary: "The probe left this host, but no reply " +
      `arrived${isUdp ? ", which is normal for UDP" : ""}. The trace could not follow it ` +
      `further: ${hostname} ${problem}.`,
    remedy: plan.world.onlyNodeId === null
      ? onHost(hostname, "agent status")
      : onManager(commandOf(plan)),
    ...(isUdp && { isUncertain: true }),
  };
}

/** The probe has gone where nothing is watched. */
export function beyond({ plan }: TraceLeg, { station, sighting }: LastSeen): TraceFinding {
  const { network, to, service } = plan;
  const via = workloadAt(plan, station) ?? station.side.hostname;
  const how = hasLeft(sighting) ? `left ${via} via ${sighting.interfaceName}` : `reached ${via}`;
  const left = `The probe has ${how}, but no reply has arrived`;
  const { hostname, sight } = station.side;
  if (to.kind === "outside" && sight.lacksMasquerade) {
    return {
      cause: "egress",
      step: bad(hostname, "Docker's masquerading rules are missing"),
      summary: `${left}. It still has the container's address, because ${hostname} has lost ` +
        "Docker's rules, for example after `nft flush ruleset`. dockerd recreates them when it " +
        "starts.",
      remedy: onHost(hostname, "systemctl restart docker"),
    };
  }
  if (service.protocol === "udp") {
    return {
      cause: "unseen",
      step: unknown(to.label, "no answer, and no refusal"),
      summary: `${left}, which is normal for UDP. The trace cannot see where it went.`,
      isUncertain: true,
    };
  }
  const step = bad(to.label, "no answer");
  if (to.route?.keepsSource || (to.kind === "routed" && !to.endpoint?.isHost)) {
    return {
      cause: "way-back",
      step,
      summary: `${left}. It may still have its original source address, so ${to.label} or its ` +
        `router needs a route to ${subnetsOf(network).join(" and ")} via ${via}. If that route ` +
        `exists, a firewall on ${to.label} is dropping the probe.`,
      remedy: onHost(to.label, `ip route get ${plan.from.address}`),
    };
  }
  const summary = `${left}. ${to.label} may be off, or a firewall there or on the way may drop it.`;
  return { cause: "unseen", step, summary };
}

function lost(leg: TraceLeg, { station, sighting }: LastSeen): TraceFinding {
  const { plan } = leg;
  const { side, place } = station;
  const workload = workloadAt(plan, station);
  const subject = workload ?? side.hostname;
  const { route } = side.sight;
  const { interfaceName, hook } = sighting;
  const isLeaving = hasLeft(sighting);
  if (place === "source" && isLeaving && plan.from.kind === "workload" && route !== null) {
    const isAstray = !route.isOfEndpoint || route.address !== `${plan.from.address}`;
    if (isAstray && plan.to.kind !== "outside") {
      return {
        cause: "route",
        step: bad(
          subject,
          `its route does not use its own address and link on ${plan.network.name}`,
        ),
        summary: `${subject} sends to ${plan.to.label} from ${route.address} via ` +
          `${interfaceName}. ${plan.network.name} accepts packets only from ` +
          `${plan.from.address}, on the interface with that address.`,
        remedy: { where: `in ${subject}`, command: `ip route get ${plan.to.address}` },
      };
    }
  }
  const next = isLeaving ? nextWatched(leg, station) : undefined;
  const blindness = [station, ...next ? [next] : []].map((one) => placeAt(one)?.blindness)
    .find((one) => one);
  const inside = {
    network: `the namespace of ${plan.network.name}`,
    gateway: "the gateway",
    far: "agent_far",
  };
  const where = place === "network" || place === "gateway" || place === "far"
    ? `in ${inside[place]} on ${side.hostname}`
    : `${workload === null ? "on" : "in"} ${subject}`;
  const how = isLeaving
    ? `leaving via ${interfaceName}`
    : `after the ${hook} hook, ${
      hook === "output" || hook === "forward" ? "for" : "from"
    } ${interfaceName}`;
  const counts = [
    ...countsOf(side, place),
    ...next?.side === side ? countsOf(side, next.place) : [],
  ];
  const isUnsent = place === "network" && next?.isWrapped === true && side !== leg.sides[1];
  const hint = blindness
    ? ` Part of the path could not be observed: ${blindness}.`
    : hook === "prerouting" && place !== "network"
    ? " The next step is routing, which needs a route, IP forwarding, and an rp_filter " +
      "setting that accepts the packet."
    : isUnsent
    ? ` ${side.hostname} may have no route to ${leg.sides[1].hostname}.`
    : "";
  const isReversePath = counts.some(({ name }) => name === "TcpExtIPReversePathFilter");
  const command = isReversePath && (workload !== null || place === "host")
    ? "sysctl -a -r '\\.rp_filter'; ip rule; ip route"
    : workload !== null || place === "host"
    ? "ip address; ip route; nstat"
    : "ip -s link";
  return {
    cause: "lost",
    step: bad(subject, `${nounOf(leg)} was last seen ${how}`),
    summary:
      `No firewall was seen to drop ${nounOf(leg)}. It was last seen ${where}, ${how}.${hint}` +
      countWords(counts),
    remedy: isUnsent
      ? onManager(`agent network check ${plan.network.name}`)
      : remedyAt(leg, station, command),
  };
}
