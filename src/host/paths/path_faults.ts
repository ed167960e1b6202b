import type { Id } from "../../base/mod.ts";
import { familyOfPlace, type FoundPath, type PathMembers } from "../../lib/paths/mod.ts";
import type { KnownFault, LineMeasurement, ProjectedSites } from "../../model/mod.ts";
import { siteHostsById } from "../../protocol/mod.ts";

/** How long a path is lost before that is a fault. An agent that restarts is back sooner. */
export const PATIENCE_MS = 8_000;
/** Maximum number of relays or peers that faults name. */
const MAX_NAMED = 4;

/** What the faults of a host's paths follow from. */
export interface PathCondition {
  readonly sites: ProjectedSites;
  readonly members: PathMembers;
  readonly paths: readonly FoundPath[];
  /** On a relay: the hosts whose pings arrive, and which its answers do not reach. */
  readonly unanswered: readonly Id[];
  /** The relays that the host reaches only by TCP. */
  readonly byTcp: readonly Id[];
  /** Whether TCP reaches the leader. */
  readonly hasLeader: boolean;
}

/** What is wrong with a host's paths. A peer that nothing is sent to is not missed: it may just be switched off. Pure. */
export function pathFaults(condition: PathCondition): readonly KnownFault[] {
  const { sites, paths, unanswered, byTcp, hasLeader } = condition;
  // Then the host is cut off altogether, and has a fault for that.
  if (!hasLeader) return [];
  const nameOf = (id: Id): string =>
    sites.hosts.find(({ nodeId }) => nodeId === id)?.hostname ?? id;
  const relays = byTcp.slice(0, MAX_NAMED).map(nameOf).join(", ");
  const about = (code: "answers-lost" | "packets-lost", ids: readonly Id[]): KnownFault[] =>
    ids.slice(0, MAX_NAMED).map((id) => ({ code, subject: nameOf(id), arguments: {} }));
  const losing = paths.filter(({ losesPacketsForMs }) => losesPacketsForMs >= PATIENCE_MS);
  const others = paths.filter(({ nodeId, way }) => way !== "none" || !unanswered.includes(nodeId));
  return [
    ...about("answers-lost", unanswered),
    ...about("packets-lost", losing.map(({ nodeId }) => nodeId)),
    ...byTcp.length === 0
      ? []
      : [{ code: "by-tcp", subject: null, arguments: { relays } } as const],
    ...silenceFaults({ ...condition, paths: others }),
  ];
}

/** The fault has no figures, because each change of them would cost a full report on a line that is already bad. */
export function lineFaults(line: LineMeasurement | null): readonly KnownFault[] {
  if (line === null || line.condition === "ok") return [];
  return [{ code: `line-${line.condition}`, subject: null, arguments: {} }];
}

function silenceFaults({ sites, members, paths }: PathCondition): readonly KnownFault[] {
  const hosts = siteHostsById(sites);
  const lost = paths.filter(({ lostForMs }) => lostForMs >= PATIENCE_MS);
  const lostIds = new Set(lost.map(({ nodeId }) => nodeId));
  const relays = members.hosts.filter(({ isRelay, key }) => isRelay && key !== null);
  const isAnyReached = paths.some(({ nodeId, way }) =>
    way !== "none" && hosts.get(nodeId)?.site !== sites.own
  );
  // A relay may be the leader itself. Then the silence of one other relay says nothing about its own network.
  const areAllLost = relays.length > (members.isRelay ? 1 : 0) &&
    relays.every(({ nodeId }) => lostIds.has(nodeId));
  if (areAllLost && !isAnyReached) {
    // The last place of each family is the most public one.
    const places = relays.flatMap((
      { places },
    ) => [...new Map(places.map((place) => [familyOfPlace(place), place])).values()]).slice(
      0,
      MAX_NAMED,
    );
    const tried = places.length === 0 ? "no known address" : places.join(", ");
    return [{ code: "udp-blocked", subject: null, arguments: { tried } }];
  }
  const missed = lost.filter(({ isIdle }) => !isIdle);
  if (missed.length > 0 && !sites.hosts.some(({ isRelay }) => isRelay)) {
    return [{ code: "no-relay", subject: null, arguments: {} }];
  }
  return missed.slice(0, MAX_NAMED).map(({ nodeId }) => (
    { code: "no-path", subject: hosts.get(nodeId)?.hostname ?? nodeId, arguments: {} }
  ));
}
