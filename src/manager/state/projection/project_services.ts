import { cutList, type Id, type Piece } from "../../../base/mod.ts";
import type { ProjectedService } from "../../../model/mod.ts";
import { shortDigest } from "../rules/rules.ts";
import type { Tables } from "../tables.ts";

/** The services of a network as its members see them. An endpoint that comes or goes does not make these pieces again. */
export function projectServices({ services }: Tables, networkId: Id): readonly Piece[] {
  if (services.of(networkId).size === 0) return [];
  const known = services.projected.get(networkId);
  if (known !== undefined) return known;
  const shown = [...services.of(networkId).values()]
    .map(({ networkId: _, ...service }): ProjectedService => service)
    .sort((one, other) => one.name < other.name ? -1 : 1);
  // Cuts go by a place that only longer ids have.
  const pieces = cutList(shown, ({ name }) => shortDigest({ name }).repeat(2));
  services.projected.set(networkId, pieces);
  return pieces;
}
