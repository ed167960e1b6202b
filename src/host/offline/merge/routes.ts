/** A route is bound to a name on a node. So it follows the names that hosts have given, and not the id of an endpoint. Pure. */
import { findOrdered, type Id } from "../../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import { isRouterEndpoint, resolveRoute, type RouterOfRoute } from "../../../protocol/mod.ts";

/**
 * Resolves the routes anew on each network where hosts have changed an endpoint. Without any, it is the same object.
 *
 * @param named the leader's projection after `withPlaces`
 */
export function withRoutes(named: Projection, leader: Pick<Projection, "networks">): Projection {
  const networks = named.networks.map((network, at) => {
    const granted = leader.networks[at] ?? network;
    if (network === granted || network.routes === undefined) return network;
    const running = network.endpoints.filter(({ isKept }) => isKept !== true);
    const routes = network.routes.map((route) =>
      resolveRoute(route, (router) => findRouter(route.prefix, router, running, granted))
    );
    return { ...network, routes };
  });
  return networks.every((one, at) => one === named.networks[at]) ? named : { ...named, networks };
}

function findRouter(
  prefix: string,
  router: RouterOfRoute,
  running: readonly ProjectedEndpoint[],
  granted: ProjectedNetwork,
): Id | null {
  const byId = (all: readonly ProjectedEndpoint[]): ProjectedEndpoint | null =>
    findOrdered(all, ({ id }) => id, router.endpointId ?? "");
  const before = byId(granted.endpoints);
  if (before?.isHost === true) return byId(running)?.id ?? null;
  // A leader before 0.5.0 tells the name only by the endpoint, and not at all once that has stopped.
  const { nodeId = before?.nodeId, via = before?.name ?? null } = router;
  const isRouter = (one: ProjectedEndpoint): boolean =>
    nodeId !== undefined && via !== null
      ? isRouterEndpoint({ nodeId, via }, one)
      : one.keptRoutes?.includes(prefix) === true && one.nodeId === (nodeId ?? one.nodeId);
  return running.find(isRouter)?.id ?? null;
}
