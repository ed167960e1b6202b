/** Puts the sightings of both hosts into the order of the way. */
import type { Id } from "../../base/mod.ts";
import type {
  CountRound,
  PlaceSight,
  Trace,
  TracePlace,
  TraceSight,
  TraceSighting,
} from "../../model/mod.ts";
import { noSight } from "./limits.ts";
import { crossesHosts, type ProbeEnd, type TracePlan } from "./plan.ts";

/** What the hosts have seen. If the probe stays on one host, both are the same. */
export interface Sights {
  readonly sender: TraceSight;
  readonly receiver: TraceSight;
}

/** All that a trace has found out. */
export interface Observations extends Sights {
  /** Whether larger packets were sent, too. */
  readonly hasTriedSizes: boolean;
  /** The counts that were sent. */
  readonly rounds?: readonly CountRound[];
  /** Whether the queue of a UDP server has not shrunk in several looks. */
  readonly hasStandingQueue?: boolean;
  /** A trace by ping between the same ends. */
  readonly echo?: Trace | undefined;
}

/** Why the source does no more than send the probe; null: it does more. */
export function whyUntried(
  { isProbeOnly, world, from }: TracePlan,
  { sender }: Sights,
): string | null {
  if (isProbeOnly) return "--probe-only skips this";
  if (sender.detail !== undefined) return null;
  return `${world.hostnameOf(from.endpoint.nodeId)} ${
    sender.problem ?? "runs a version that sends only the probe"
  }`;
}

/** One of the two hosts. */
export interface Side {
  readonly nodeId: Id;
  readonly hostname: string;
  readonly sight: TraceSight;
}

/** A namespace on the way. The host's own can be on it twice: with the probe as it is, and inside VXLAN. */
export interface Station {
  readonly side: Side;
  readonly place: TracePlace;
  readonly isWrapped: boolean;
}

/** The probe's way, or its answer's. */
export interface TraceLeg {
  readonly plan: TracePlan;
  readonly packet: "probe" | "answer";
  readonly stations: readonly Station[];
  /** The host that the packet leaves, and the one that it goes to. They may be the same. */
  readonly sides: readonly [Side, Side];
  /** Where it was last seen; null: nowhere. */
  readonly last: LastSeen | null;
}

export interface LastSeen {
  readonly station: Station;
  readonly sighting: TraceSighting;
  /** Whether it has passed all filters of its last station, and was handed to a socket or to TCP. */
  readonly hasArrived: boolean;
}

/** The way there, and the way back: of the lone probe, or of the packets of a round. */
export function legsOf(
  plan: TracePlan,
  sights: Sights,
  round?: TraceSighting["round"],
): { there: TraceLeg; back: TraceLeg } {
  const { world, from, to } = plan;
  const sideOf = (nodeId: Id, sight: TraceSight): Side => (
    { nodeId, hostname: world.hostnameOf(nodeId), sight: sightIn(round, sight) }
  );
  const near = sideOf(from.endpoint.nodeId, sights.sender);
  const far = crossesHosts(plan) && to.endpoint
    ? sideOf(to.endpoint.nodeId, sights.receiver)
    : near;
  const stations = stationsOf(plan, near, far);
  const backwards = stations.toReversed();
  // A refusal by a machine on the way says less than the target's own answer.
  const answer = lastSeen(backwards, ["answer"], stations[0]) ??
    lastSeen(backwards, ["closed", "error"], stations[0]);
  const probe = lastSeen(stations, ["probe"], stations.at(-1));
  return {
    there: { plan, packet: "probe", stations, sides: [near, far], last: probe },
    back: { plan, packet: "answer", stations: backwards, sides: [far, near], last: answer },
  };
}

function sightIn(round: TraceSighting["round"], sight: TraceSight): TraceSight {
  if (round !== undefined && sight.detail === undefined) {
    return noSight(sight.problem ?? "runs a version that watches only the probe");
  }
  const isOfRound = (one: TraceSighting) => one.round === round || one.packet === "sealed";
  return {
    ...sight,
    places: sight.places.map((place) => ({
      ...place,
      sightings: place.sightings.filter(isOfRound),
    })),
  };
}

/** All sightings of a leg's packet, in the order of the way. */
export function sightingsOn(
  { stations, packet }: TraceLeg,
): readonly Omit<LastSeen, "hasArrived">[] {
  return stations.flatMap((station) =>
    (placeAt(station)?.sightings ?? []).filter((one) =>
      one.packet === packet && one.isWrapped === station.isWrapped
    )
      .map((sighting) => ({ station, sighting }))
  );
}

/** The first station after this one that its host watches. */
export function nextWatched({ stations }: TraceLeg, station: Station): Station | undefined {
  return stations.slice(stations.indexOf(station) + 1).find((one) => placeAt(one) !== undefined);
}

function stationsOf(plan: TracePlan, near: Side, far: Side): readonly Station[] {
  const { from, to } = plan;
  const plain = (side: Side, ...places: TracePlace[]) =>
    places.map((place): Station => ({ side, place, isWrapped: false }));
  const underlay = (side: Side) =>
    (["far", "host"] as const).map((place): Station => ({ side, place, isWrapped: true }));
  if (to.kind === "outside") return plain(near, "source", "gateway", "host");
  const start = plain(near, ...placesOf(from, "source"));
  const end = plain(far, ...placesOf(to, "target")).toReversed();
  if (to.kind === "virtual") return [...start, ...plain(near, "network")];
  if (to.kind === "service") return [...start, ...plain(near, "network"), ...underlay(near)];
  if (near !== far) {
    const across = [...underlay(near), ...underlay(far).toReversed()];
    return [...start, ...plain(near, "network"), ...across, ...plain(far, "network"), ...end];
  }
  // Between the host, its pods and its LANs, a packet does not enter the network's namespace.
  const staysOnHost = start.at(-1)?.place === "host" && end[0]?.place === "host";
  return [...start, ...staysOnHost ? end.slice(1) : [...plain(near, "network"), ...end]];
}

/** The namespaces from an end to its network. */
function placesOf({ kind, endpoint }: ProbeEnd, own: "source" | "target"): readonly TracePlace[] {
  if (kind === "pod") return [own, "host"];
  return endpoint?.isHost ? ["host"] : [own];
}

function lastSeen(
  stations: readonly Station[],
  packets: readonly TraceSighting["packet"][],
  goal: Station | undefined,
): LastSeen | null {
  for (const station of stations.toReversed()) {
    const seen = placeAt(station)?.sightings.filter(({ packet, isWrapped }) =>
      packets.includes(packet) && isWrapped === station.isWrapped
    ) ?? [];
    const arrival = seen.find(({ hook, hasPassed }) =>
      station === goal && hook === "input" && hasPassed
    );
    const sighting = arrival ?? seen.at(-1);
    if (sighting !== undefined) {
      return { station, sighting, hasArrived: arrival !== undefined };
    }
  }
  return null;
}

/** Undefined: the host does not watch that namespace. */
export function placeAt({ side, place }: Pick<Station, "side" | "place">): PlaceSight | undefined {
  return side.sight.places.find((one) => one.place === place);
}

/** Whether the packet has left a namespace by an interface. */
export function hasLeft({ hook, hasPassed }: TraceSighting): boolean {
  return hook === "postrouting" && hasPassed;
}

/** What people call the workload at a station; null: it is no workload. */
export function workloadAt({ from, to }: TracePlan, { place }: Station): string | null {
  if (place === "source") return from.label;
  if (place !== "target") return null;
  return to.kind === "routed" ? to.endpoint?.name ?? to.label : to.label;
}

/** The workload at a station, or else its host. */
export function subjectAt(plan: TracePlan, station: Station): string {
  return workloadAt(plan, station) ?? station.side.hostname;
}

/** `in db`, or `on host2`. */
export function whereAt(plan: TracePlan, station: Station): string {
  const workload = workloadAt(plan, station);
  return workload === null ? `on ${station.side.hostname}` : `in ${workload}`;
}

/** Numbers of the IP protocols that a sighting can have. */
export const PROTOCOLS = { tcp: 6, udp: 17, esp: 50 } as const;
