/** Which peers a host watches, and which router it uses. Pure. */
import type { Id } from "../../base/mod.ts";
import type {
  PeerLiveness,
  ProjectedEndpoint,
  ProjectedNetwork,
  ProjectedRoute,
  ProjectedRouter,
} from "../../model/mod.ts";

/** The key of a host on a network or in a route, in {@linkcode PeerLiveness}. */
export function livenessKey(networkOrPrefix: string, nodeId: Id): string {
  return `${networkOrPrefix} ${nodeId}`;
}

/** The endpoints that stand in for each other: those of an alias on several hosts, of a service, or of a route with standby routers. */
export function failoverGroupsOf(
  { endpoints, routes = [], services = [] }: ProjectedNetwork,
): readonly (readonly ProjectedEndpoint[])[] {
  const ofServices = new Set(services.map(({ name }) => name));
  const byName = new Map<string, ProjectedEndpoint[]>();
  for (const one of endpoints) {
    const names = one.name !== null && ofServices.has(one.name)
      ? [one.name, ...one.aliases]
      : one.aliases;
    for (const name of names) {
      const group = byName.get(name) ?? [];
      group.push(one);
      byName.set(name, group);
    }
  }
  const shared = [...byName].filter(([name, group]) =>
    ofServices.has(name) || group.some(({ nodeId }) => nodeId !== group[0]?.nodeId)
  );
  const ofRoutes = routes.flatMap(({ routers }) =>
    routers
      ? [endpoints.filter(({ id }) => routers.some(({ endpointId }) => endpointId === id))]
      : []
  );
  return [...shared.map(([, group]) => group), ...ofRoutes];
}

/** The router that has last taken the route over, or else its first. Undefined: it has no standby. */
export function activeRouterOf(
  { prefix, routers = [] }: ProjectedRoute,
  { takeovers }: Pick<PeerLiveness, "takeovers">,
): ProjectedRouter | undefined {
  return routers.find(({ nodeId }) => nodeId === takeovers.get(prefix)?.nodeId) ?? routers[0];
}

/** The routers that work, as far as this host knows: the active one first, then the others in their order. */
export function workingRoutersOf(
  networkId: Id,
  route: ProjectedRoute,
  liveness: Omit<PeerLiveness, "unheard">,
): readonly ProjectedRouter[] {
  const active = activeRouterOf(route, liveness);
  return (route.routers ?? []).filter(({ nodeId, endpointId }) =>
    endpointId !== null && !liveness.unreachable.has(livenessKey(networkId, nodeId)) &&
    !liveness.unfit.has(livenessKey(route.prefix, nodeId))
  ).sort((left, right) => Number(right === active) - Number(left === active));
}
