/** Which peers a host watches, and which router it uses. Pure. */
import { type Id, itemOf, type Table, type TableGroup, view } from "../../base/mod.ts";
import type {
  Fault,
  PeerLiveness,
  ProjectedEndpoint,
  ProjectedNetwork,
  ProjectedRoute,
  ProjectedRouter,
  ProjectedService,
} from "../../model/mod.ts";
import { BY_NAME } from "../endpoints/indexes.ts";

/** The key of a host on a network or in a route, in {@linkcode PeerLiveness}. */
export function livenessKey(networkOrPrefix: string, nodeId: Id): string {
  return `${networkOrPrefix} ${nodeId}`;
}

type Group = TableGroup<ProjectedEndpoint>;

const NO_SERVICES: readonly ProjectedService[] = [];
const serviceNames = new WeakMap<readonly ProjectedService[], ReadonlySet<string>>();

/** The names of a network's services, as the same object while these do not change. */
export function serviceNamesOf(
  { services = NO_SERVICES }: Pick<ProjectedNetwork, "services">,
): ReadonlySet<string> {
  return serviceNames.getOrInsertComputed(
    services,
    () => new Set(services.map(({ name }) => name)),
  );
}

const shared = view<Group, Group, ReadonlySet<string>>({
  show(group, served) {
    if (served.has(group.id)) return [group];
    const items = group.items.filter(({ aliases }) => aliases.includes(group.id));
    return items.some(({ nodeId }) => nodeId !== items[0]?.nodeId) ? [{ ...group, items }] : [];
  },
  staleIn: (groups, before, now) =>
    [...before.symmetricDifference(now)].flatMap((name) => itemOf(groups, name) ?? []),
});

/** The endpoints that stand in for each other by a name: those of an alias on several hosts, or of a service. */
export function sharedGroupsOf(network: ProjectedNetwork): Table<TableGroup<ProjectedEndpoint>> {
  return shared(BY_NAME.all(network.endpoints), serviceNamesOf(network));
}

/** The endpoints of each route with standby routers. */
export function routerGroupsOf(
  { endpoints, routes = [] }: ProjectedNetwork,
): readonly (readonly ProjectedEndpoint[])[] {
  return routes.flatMap(({ routers }) =>
    routers ? [routers.flatMap(({ endpointId }) => itemOf(endpoints, endpointId ?? "") ?? [])] : []
  );
}

/** Whether any endpoints of a network may stand in for each other. Only the readers of a listing know its replicas. */
export function hasFailoverGroups(network: ProjectedNetwork): boolean {
  return network.shareLabels !== undefined ||
    sharedGroupsOf(network).length + routerGroupsOf(network).length > 0;
}

/** Whether the hosts of a network answer and accept echoes. */
export function usesEchoes(network: ProjectedNetwork): boolean {
  return network.hasEphemeralHosts === true || hasFailoverGroups(network);
}

/** Whether a host with these faults cannot answer echoes on one of its networks. */
export function hasNoEchoFault(faults: readonly Fault[]): boolean {
  return faults.some(({ code }) => code === "no-echo");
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
