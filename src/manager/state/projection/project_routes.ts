import { cutList, type Id, type Piece } from "../../../base/mod.ts";
import type { ProjectedRoute } from "../../../model/mod.ts";
import { routersOf } from "../../../protocol/mod.ts";
import { endpointOfRoute } from "../routes/routes.ts";
import type { Tables } from "../tables.ts";

/** The routes of a network as its members see them. A node that comes or goes changes one or two pieces. */
export function projectRoutes(tables: Tables, networkId: Id): readonly Piece[] {
  const shown = tables.routes.ofNetwork(networkId).map((route): ProjectedRoute => {
    const { prefix, keepsSource, isPods } = route;
    const routers = routersOf(route).map((one) => ({
      nodeId: one.nodeId,
      endpointId: endpointOfRoute(tables, { ...route, ...one })?.id ?? null,
    }));
    const endpointId = routers.find((one) => one.endpointId !== null)?.endpointId ?? null;
    return {
      prefix,
      endpointId,
      ...(keepsSource && { keepsSource }),
      ...(isPods && { isPods }),
      ...(routers.length > 1 && { routers }),
    };
  });
  return cutList(shown, ({ prefix }) => tables.routes.get(prefix)?.nodeId ?? "");
}
