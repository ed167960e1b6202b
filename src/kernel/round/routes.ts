import type { ProjectedNetwork } from "../../model/mod.ts";

/** The prefixes of a network's routes, without those of pods. */
export function routesOf({ routes = [] }: ProjectedNetwork): readonly string[] {
  return routes.filter(({ isPods }) => !isPods).map(({ prefix }) => prefix);
}

/** The same with its pod range. */
export function reachedBy(network: ProjectedNetwork): readonly string[] {
  return [...routesOf(network), ...network.kubernetes ? [network.kubernetes.podRange] : []];
}
