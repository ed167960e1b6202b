import { ListCutter, type Piece } from "../../../base/mod.ts";
import type { NetworkRoute, ProjectedRoute } from "../../../model/mod.ts";
import { resolveRoute, routersOf } from "../../../protocol/mod.ts";
import { endpointOfRoute } from "../routes/routes.ts";
import type { Tables } from "../tables.ts";

const cutter = new ListCutter<NetworkRoute>();

/** Routes of a network as its members see them. A node that comes or goes changes one or two pieces. */
export function projectRoutes(tables: Tables, routes: readonly NetworkRoute[]): readonly Piece[] {
  return cutter.cut(routes, {
    idOf: ({ nodeId }) => nodeId,
    stampOf: (route) =>
      routersOf(route).map((one) => endpointOfRoute(tables, { ...route, ...one })?.id).join(),
    show: (route) => projectRoute(tables, route),
  });
}

function projectRoute(tables: Tables, route: NetworkRoute): ProjectedRoute {
  const { prefix, keepsSource, to, isPods } = route;
  const routers = routersOf(route).map(({ nodeId, via, since }) => (
    { nodeId, ...(via !== null && { via }), endpointId: null, ...(since && { since }) }
  ));
  const unresolved = {
    prefix,
    endpointId: null,
    ...(keepsSource && { keepsSource }),
    ...(to !== undefined && { to }),
    ...(isPods && { isPods }),
    ...(routers.length > 1 ? { routers } : route.via !== null && routers[0]),
  };
  return resolveRoute(
    unresolved,
    ({ nodeId = route.nodeId, via = null }) =>
      endpointOfRoute(tables, { ...route, nodeId, via })?.id ?? null,
  );
}
