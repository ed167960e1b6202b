/** The one choice of backends, for names, virtual IPs and ingress ports. Pure. */
import { grouping, type Id, type Table } from "../../base/mod.ts";
import type { EndpointNames, ServiceTerms } from "../../model/mod.ts";
import { namesOf } from "../endpoints/indexes.ts";
import { rankOf, type ReadinessOf } from "./readiness.ts";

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

/** A name counts within the hubs, or within one spoke. */
function scopedNamesOf(endpoint: EndpointNames): readonly string[] {
  const { spoke } = endpoint;
  return spoke === undefined
    ? namesOf(endpoint)
    : namesOf(endpoint).map((one) => `${one} ${spoke}`);
}

const BY_SCOPED_NAME = grouping(scopedNamesOf);

/** For each name of an endpoint, the endpoints of the network that have it within the same hubs or spoke. */
export function sharersOf<Named extends EndpointNames>(
  endpoint: EndpointNames,
  endpoints: Table<Named>,
): readonly (readonly Named[])[] {
  return scopedNamesOf(endpoint).map((name) => BY_SCOPED_NAME.of(endpoints, name));
}

/** Whether the readiness of one of these endpoints matters: it shares a name, or has that of a service. */
export function isBalanced(
  endpoint: EndpointNames,
  endpoints: Table<EndpointNames>,
  serviceNames: Pick<ReadonlySet<string>, "has">,
): boolean {
  return namesOf(endpoint).some((name) => serviceNames.has(name)) ||
    sharersOf(endpoint, endpoints).some(({ length }) => length > 1);
}
