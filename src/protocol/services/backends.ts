/** The one choice of backends, for names, virtual IPs and ingress ports. Pure. */
import type { Id } from "../../base/mod.ts";
import type { EndpointNames, Projection, ServiceTerms, UnreadyReason } from "../../model/mod.ts";
import { holdersOf } from "./terms.ts";

/** Why an endpoint is not ready; undefined: it is. */
export type ReadinessOf = (endpointId: Id) => UnreadyReason | undefined;

/** The reasons that a host can give for a workload of its own. */
export const WORKLOAD_TROUBLES = [
  "starting",
  "unhealthy",
  "check-failed",
  "paused",
  "stopping",
] as const;

/** Lower is better, and a ready endpoint has 0. */
const RANKS: Readonly<Record<UnreadyReason, number>> = {
  // The workloads of a silent host may well run: its agent can be stopped, or cut off from the managers only.
  "silent": 1,
  // A check that all replicas fail is often wrong itself, or asks for something that they share.
  "unhealthy": 2,
  "check-failed": 2,
  "stopping": 3,
  "unreachable": 4,
  "starting": 5,
  "paused": 5,
  "drained": 6,
};

/** The readiness of the endpoints in a projection. */
export function readinessIn({ absent = [] }: Pick<Projection, "absent">): ReadinessOf {
  // A later release may have further reasons.
  const reasons = new Map<Id, UnreadyReason>(
    absent.map((
      { id, reason = "silent" },
    ) => [id, Object.hasOwn(RANKS, reason) ? reason : "unhealthy"]),
  );
  return (endpointId) => reasons.get(endpointId);
}

/**
 * The replicas that get new connections: the ready ones, or else those with the least trouble.
 *
 * @param service absent for a plain name, which always leads somewhere. A service may have no backend.
 */
export function chooseBackends<Replica extends { readonly id: Id }>(
  replicas: readonly Replica[],
  readinessOf: ReadinessOf,
  service?: Pick<ServiceTerms, "failsClosed">,
): readonly Replica[] {
  const ranks = replicas.map(({ id }) => {
    const reason = readinessOf(id);
    return reason === undefined ? 0 : RANKS[reason];
  });
  const worst = service === undefined
    ? Infinity
    : RANKS[service.failsClosed ? "silent" : "unreachable"];
  const best = ranks.reduce((least, rank) => Math.min(least, rank), worst);
  return replicas.filter((_, at) => ranks[at] === best);
}

/** The endpoints of a network whose readiness matters: they share a name within the hubs or a spoke, or are replicas of a service. */
export function balancedAmong<Named extends EndpointNames>(
  endpoints: readonly Named[],
  services: readonly ServiceTerms[] = [],
): ReadonlySet<Named> {
  const served = new Set(services.map(({ name }) => name));
  return new Set(
    Map.groupBy(endpoints, ({ spoke }) => spoke).values().flatMap(holdersOf)
      .flatMap(([name, holders]) => holders.length > 1 || served.has(name) ? holders : []),
  );
}
