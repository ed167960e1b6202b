import type { Id } from "../../../base/mod.ts";
import type { NetworkRoute, ProjectedRoute } from "../../../model/mod.ts";
import { resolveRoute, routersOf } from "../../../protocol/mod.ts";
import { ipv4Prefix } from "../routes/route_table.ts";
import { endpointOfRoute } from "../routes/routes.ts";
import type { Tables } from "../tables.ts";
import type { NodeSources } from "./scoped_lists.ts";

/** Routes of a network as its members see them. Each belongs to the node of its first router. */
export function routeSources(tables: Tables, networkId: Id): NodeSources<NetworkRoute> {
  return {
    ofNode: ({ id }) =>
      tables.routes.ofNode(id).filter((one) => one.networkId === networkId && one.nodeId === id),
    idOf: ({ nodeId }) => nodeId,
    placeOf: ({ prefix }) => ipv4Prefix(prefix).start,
    stampOf: (route) =>
      routersOf(route).map((one) => endpointOfRoute(tables, { ...route, ...one })?.id).join(),
    show: (route) => projectRoute(tables, route),
  };
}

function projectRoute(tables: Tables, route: NetworkRoute): ProjectedRoute {
  const { prefix, keepsSource, source, to, isPods } = route;
  const routers = routersOf(route).map(({ nodeId, via, source, since }) => (
    {
      nodeId,
      ...(via !== null && { via }),
      endpointId: null,
      ...(source && { source }),
      ...(since && { since }),
    }
  ));
  const unresolved = {
    prefix,
    endpointId: null,
    ...(keepsSource && { keepsSource }),
    ...(source && routers.length === 1 && { source }),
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
