/** The rules of routes and pod ranges that managers and clients must agree on. */
import { Cidr, type Id, type IpAddress } from "../base/mod.ts";
import type {
  Fault,
  KubernetesRanges,
  NetworkRoute,
  ProjectedEndpoint,
  ProjectedRoute,
  ProjectedRouter,
  RouteTarget,
  StandbyRouter,
} from "../model/mod.ts";

/** Maximum number of routes, without those of pods. Each is in every workload of its network, and closed on every host. */
export const MAX_ROUTES = { network: 2048, cluster: 4096 } as const;

/** Maximum number of a network's routes that have a router on one host. Port security tries them one after the other. */
export const MAX_ROUTES_OF_HOST = 256;

/** Maximum number of standby routers of a route. Every host that uses the route watches each. */
export const MAX_STANDBYS = 7;

/** The first router of a route, and then its standbys. */
export function routersOf(
  { nodeId, via, source, standbys = [] }: Omit<NetworkRoute, "networkId">,
): readonly StandbyRouter[] {
  return [{ nodeId, via, ...(source !== undefined && { source }) }, ...standbys];
}

/** Whether a node is a router of this route, and gives its traffic a fixed source. */
export function setsSource(route: Omit<NetworkRoute, "networkId">, nodeId: Id): boolean {
  return route.source !== undefined && routersOf(route).some((one) => one.nodeId === nodeId);
}

/** A router as a projection has it. The only router of a route names its node only if it is a workload. */
export type RouterOfRoute = Partial<ProjectedRouter> & Pick<ProjectedRouter, "endpointId">;

/** The routers of a projected route, in their order. */
export function projectedRoutersOf(route: ProjectedRoute): readonly RouterOfRoute[] {
  return route.routers ?? [route];
}

/** Whether an endpoint is the workload to which a router is bound. A spare never is: it changes names before all peers know. */
export function isRouterEndpoint(
  { nodeId, via }: RouteTarget,
  endpoint: Pick<ProjectedEndpoint, "nodeId" | "name" | "isHost" | "isSpare">,
): boolean {
  return via !== null && endpoint.name === via && endpoint.nodeId === nodeId &&
    endpoint.isHost !== true && endpoint.isSpare !== true;
}

/** Gives each router of a route its endpoint, and leads the route to the first that has one. The leader and the hosts both use it. */
export function resolveRoute(
  route: ProjectedRoute,
  endpointOf: (router: RouterOfRoute) => Id | null,
): ProjectedRoute {
  if (route.routers === undefined) return { ...route, endpointId: endpointOf(route) };
  const routers = route.routers.map((one) => ({ ...one, endpointId: endpointOf(one) }));
  const endpointId = routers.find((one) => one.endpointId !== null)?.endpointId ?? null;
  return { ...route, endpointId, routers };
}

/** Whether a host says by these faults that it has taken a prefix over as a standby. */
export function hasTakenOver(faults: readonly Fault[], prefix: string): boolean {
  return faults.some(({ code, subject }) => code === "route-taken-over" && subject === prefix);
}

/** kubeadm's default for Services, and flannel's for pods. */
export const DEFAULT_KUBERNETES_RANGES: KubernetesRanges = {
  podRange: "10.244.0.0/16",
  serviceRange: "10.96.0.0/12",
};

/** Whether a route leads to a LAN behind a host. */
export function isLan({ via, isPods }: Pick<NetworkRoute, "via" | "isPods">): boolean {
  return via === null && isPods !== true;
}

/** Whether the cluster manages a route itself, within a range that its network owns. Specifications leave it out. */
export function isManagedRoute(
  { isPods, isDevices }: Pick<NetworkRoute, "isPods" | "isDevices">,
): boolean {
  return isPods === true || isDevices === true;
}

/** Whether a route maps its prefix to a different one. */
export function isMapped({ to }: Pick<NetworkRoute, "to">): boolean {
  return to !== undefined;
}

/** The address of a prefix that has the same last bits as this one. */
export function mapAddress(address: IpAddress, into: Cidr): IpAddress {
  return into.at(address.value % into.size);
}

/** The prefixes into which a pod range is cut: each is a /24, or a quarter of a range that is smaller than a /22. */
export function podPrefixesOf(
  podRange: string,
): { readonly length: number; readonly count: number } {
  const { prefixLength } = Cidr.parse(podRange);
  const length = Math.max(24, prefixLength + 2);
  return { length, count: 2 ** (length - prefixLength) };
}
