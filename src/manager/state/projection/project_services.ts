import { cutList, type Id, type Piece } from "../../../base/mod.ts";
import type { ProjectedService } from "../../../model/mod.ts";
import type { Spoke } from "../../../protocol/mod.ts";
import { shortDigest } from "../rules/rules.ts";
import type { Tables } from "../tables.ts";

/**
 * The services of a network as the hosts of the hubs or of a spoke see them. An endpoint that comes or goes does not make these
 * pieces again. A spoke opens no ingress ports.
 */
export function projectServices(
  { services }: Tables,
  networkId: Id,
  spoke: Spoke,
): readonly Piece[] {
  if (services.of(networkId).size === 0) return [];
  const known = services.projected.get(networkId) ?? {};
  services.projected.set(networkId, known);
  const audience = spoke === undefined ? "hubs" : "spokes";
  return known[audience] ??= cutServices(
    [...services.of(networkId).values()].map(({ networkId: _, published, ...service }) => ({
      ...service,
      ...(audience === "hubs" && published && { published }),
    })),
  );
}

function cutServices(shown: readonly ProjectedService[]): readonly Piece[] {
  const ordered = shown.toSorted((one, other) => one.name < other.name ? -1 : 1);
  // Cuts go by a place that only longer ids have.
  return cutList(ordered, ({ name }) => shortDigest({ name }).repeat(2));
}
