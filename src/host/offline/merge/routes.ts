/** A route is bound to a name on a node. So it follows the names that hosts have given, and not the id of an endpoint. Pure. */
import { grouping, type Id, itemOf, type Table } from "../../../base/mod.ts";
import type { ProjectedEndpoint, ProjectedNetwork, Projection } from "../../../model/mod.ts";
import {
  BY_NODE,
  isRouterEndpoint,
  resolveRoute,
  type RouterOfRoute,
} from "../../../protocol/mod.ts";

const BY_KEPT_ROUTE = grouping<ProjectedEndpoint>(({ keptRoutes = [] }) => keptRoutes);

/**
 * Resolves the routes anew on each network where hosts have changed an endpoint. Without any, it is the same object.
 *
 * @param named the leader's projection after `withPlaces`
 */
export function withRoutes(named: Projection, leader: Pick<Projection, "networks">): Projection {
  const networks = named.networks.map((network, at) => {
    const granted = leader.networks[at] ?? network;
    if (network === granted || network.routes === undefined) return network;
    const routes = network.routes.map((route) =>
      resolveRoute(route, (router) => findRouter(route.prefix, router, network.endpoints, granted))
    );
    return { ...network, routes };
  });
  return networks.every((one, at) => one === named.networks[at]) ? named : { ...named, networks };
}

function findRouter(
  prefix: string,
  router: RouterOfRoute,
  named: Table<ProjectedEndpoint>,
  granted: ProjectedNetwork,
): Id | null {
  const runs = ({ isKept }: ProjectedEndpoint): boolean => isKept !== true;
  const before = itemOf(granted.endpoints, router.endpointId ?? "");
  if (before?.isHost === true) {
    const now = itemOf(named, before.id);
    return now !== null && runs(now) ? now.id : null;
  }
  // A leader before 0.5.0 tells the name only by the endpoint, and not at all once that has stopped.
  const { nodeId = before?.nodeId, via = before?.name ?? null } = router;
  const routers = nodeId !== undefined && via !== null
    ? BY_NODE.of(named, nodeId).filter((one) => isRouterEndpoint({ nodeId, via }, one))
    : BY_KEPT_ROUTE.of(named, prefix).filter((one) => one.nodeId === (nodeId ?? one.nodeId));
  return routers.find(runs)?.id ?? null;
}
