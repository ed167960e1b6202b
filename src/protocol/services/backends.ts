/** The one choice of backends, for names, virtual IPs and ingress ports. Pure. */
import type { Id } from "../../base/mod.ts";
import type { EndpointNames, ServiceTerms } from "../../model/mod.ts";
import { rankOf, type ReadinessOf } from "./readiness.ts";
import { holdersOf } from "./terms.ts";

/**
 * The replicas that get new connections: the ready ones, or else those with the least trouble.
 *
 * @param service absent for a plain name, which always leads somewhere. A service may have no backend.
 */
export function chooseBackends<Replica extends { readonly id: Id }>(
  replicas: readonly Replica[],
  readinessOf: ReadinessOf,
  service?: Pick<ServiceTerms, "failsClosed" | "check">,
): readonly Replica[] {
  const ranks = replicas.map(({ id }) => rankOf(readinessOf(id, service)));
  const worst = service === undefined
    ? Infinity
    : rankOf(service.failsClosed ? "silent" : "unreachable");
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
