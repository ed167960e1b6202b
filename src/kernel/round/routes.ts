import type { Id } from "../../base/mod.ts";
import type { ProjectedNetwork, Projection } from "../../model/mod.ts";

/** The prefixes of a network's routes, without those of pods. */
export function routesOf({ routes = [] }: ProjectedNetwork): readonly string[] {
  return routes.filter(({ isPods }) => !isPods).map(({ prefix }) => prefix);
}

/** The same with its pod range. */
export function reachedBy(network: ProjectedNetwork): readonly string[] {
  return [...routesOf(network), ...network.kubernetes ? [network.kubernetes.podRange] : []];
}

/** The real prefixes of a network's mapped routes in this site. Egress to them would go round the network's rules. */
export function realPrefixesOf(
  { realPrefixes = [] }: Pick<Projection, "realPrefixes">,
  id: Id,
): readonly string[] {
  return realPrefixes.filter(({ networkId }) => networkId === id).map(({ prefix }) => prefix);
}
