import { present } from "../../../base/mod.ts";
import type { Endpoint, Network, NetworkRoute, Node } from "../../../model/mod.ts";
import { isMapped, isRouterEndpoint, MAX_ROUTES, spokeOf } from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { rejectUsedByDevices, requireNoRouteToDevices } from "../devices/guards.ts";
import { FORMER_MAX_ROUTES, MANY_ROUTES, MAPPED_ROUTE, requireKnownOn, ROUTES } from "../levels.ts";
import { requireAllowed } from "../networks/allowed.ts";
import { requireFreeOnHosts } from "../networks/free_subnets.ts";
import { hostsOn } from "../nodes/sites.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { lanRoutersOf, requireNoHostsIn, requireOutsidePool, requireUnclaimed } from "./claims.ts";
import { requireMappable, requireSameMapping, requireSingleMapping } from "./mapping.ts";
import { requireUsableSource } from "./sources.ts";
import { requireRoomOnHost, withRouterRemoved, withStandby } from "./standbys.ts";

export const addRoute: Decide<"route.add"> = (
  tables,
  { keepsSource = false, standby = false, ...body },
) => {
  const route: NetworkRoute = { ...body, ...(keepsSource && { keepsSource }) };
  const network = findNetwork(tables, route);
  const node = requireAllowed(tables, network, route.nodeId, "/nodeId");
  if (keepsSource && route.via !== null) {
    rejectValue(
      "/keepsSource",
      `Only a host's interface rewrites source addresses. The workload ${route.via} receives them unchanged`,
    );
  }
  requireNoRouteToDevices(tables, route);
  requireUsableSource(tables, network, route, { standby });
  const before = tables.routes.get(route.prefix);
  if (before?.isDevices) requireUnclaimed(tables, route.prefix, "/prefix");
  if (standby) {
    const next = withStandby(tables, network, route);
    return next === before ? { value: before } : putting(tables, next);
  }
  if (before?.networkId === network.id && before.isPods !== true) {
    requireSameEndpoint(tables, network, before, route);
    requireSameMapping(network, before, route);
    if ((before.keepsSource ?? false) === keepsSource && before.source === route.source) {
      return { value: before };
    }
  } else {
    requireUnclaimed(tables, route.prefix, "/prefix");
    requireOutsidePool(tables, route.prefix, "/prefix");
    requireMappable(tables, route);
    requireSingleMapping(tables, route);
    requireNoHostsIn(tables, route.prefix, lanRoutersOf(tables, route), "/prefix", spokeOf(node));
    // Hosts are expected to have routes of their own to a LAN.
    if (route.via !== null || isMapped(route)) requireFreeOnHosts(tables, route.prefix, "/prefix");
    requireRoom(tables, network);
    requireRoomOnHost(tables, route);
    requireKnownOnHosts(tables, network, node, route);
  }
  return putting(tables, { ...route, ...(before?.standbys && { standbys: before.standbys }) });
};

function putting(tables: Tables, route: NetworkRoute): ReturnType<Decide<"route.add">> {
  return {
    commit: () => {
      tables.putRoute(route);
      return { value: route, touched: { subnets: true } };
    },
  };
}

export const deleteRoute: Decide<"route.delete"> = (tables, body) => {
  const network = findNetwork(tables, body);
  const route = tables.routes.get(body.prefix);
  if (route?.networkId !== network.id) {
    reject(
      "not-found",
      `The network ${network.name} has no route ${body.prefix}. See \`agent route ls\``,
      {
        field: "/prefix",
      },
    );
  }
  if (route.isDevices) rejectUsedByDevices(tables, network.id, `The route ${route.prefix}`);
  if (body.nodeId !== undefined) {
    return putting(tables, withRouterRemoved(tables, route, body.nodeId));
  }
  if (route.isPods === true && endpointOfRoute(tables, route) !== undefined) {
    const hostname = hostnameOf(tables, route);
    reject(
      "in-use",
      `The pods on ${hostname} use ${route.prefix}. ` +
        "Run `agent kubernetes disable` there, or remove the node",
      { details: { node: route.nodeId } },
    );
  }
  return {
    commit: () => {
      tables.deleteRoute(route);
      return { value: route, touched: { subnets: true } };
    },
  };
};

/** The endpoint to which a route leads; undefined: there is none now, so it is closed. */
export function endpointOfRoute(tables: Tables, route: NetworkRoute): Endpoint | undefined {
  const { names, hosts } = tables.networkIndex(route.networkId);
  if (route.via !== null) {
    return names.called(route.via, tables.spokeOfNode(route.nodeId)).find((one) =>
      isRouterEndpoint(route, one)
    );
  }
  const host = hosts.get(route.nodeId);
  return route.isPods === true && host?.hasPods !== true ? undefined : host;
}

/** The network that a command names. @throws {Rejected} */
export function findNetwork(
  tables: Tables,
  { networkId }: Pick<NetworkRoute, "networkId">,
): Network {
  const network = tables.networks.get(networkId);
  if (network === undefined) {
    reject("not-found", `There is no network ${networkId}`, { field: "/networkId" });
  }
  return network;
}

function requireSameEndpoint(
  tables: Tables,
  network: Network,
  before: NetworkRoute,
  { nodeId, via, prefix }: NetworkRoute,
): void {
  if (before.nodeId === nodeId && before.via === via) return;
  reject(
    "subnet-taken",
    `${prefix} is already routed to ${before.via ?? "the host's interface"} on ` +
      `${hostnameOf(tables, before)}. To add a second router, use --standby. ` +
      `To change the route, remove it first: agent route rm ${network.name} ${prefix}`,
    { field: "/prefix", details: { network: network.id } },
  );
}

/** Checks that the router and the network's hosts would enforce the network with this route. */
function requireKnownOnHosts(
  tables: Tables,
  network: Network,
  router: Node,
  route: NetworkRoute,
): void {
  const count = tables.routes.chosenCountOf(network.id);
  // Older hosts have lost such a network already, and one of them must not hold up the routes of a whole fleet.
  if (tables.routes.hasMapped(network.id) || count > FORMER_MAX_ROUTES) return;
  if (tables.hasSpokesOn(network.id)) return;
  const feature = isMapped(route)
    ? MAPPED_ROUTE
    : count === FORMER_MAX_ROUTES
    ? MANY_ROUTES
    : ROUTES;
  requireKnownOn([...new Set([router, ...hostsOn(tables, network.id)])], network, feature);
}

function requireRoom(tables: Tables, network: Network): void {
  const remedy = "remove some, or replace adjacent ones by a shorter prefix";
  const most = tables.level < MANY_ROUTES.level ? FORMER_MAX_ROUTES : MAX_ROUTES.network;
  if (tables.routes.chosenCountOf(network.id) >= most) {
    reject("routes-exhausted", `A network has at most ${most} routes: ${remedy}`);
  }
  if (tables.routes.chosenCount >= MAX_ROUTES.cluster) {
    reject("routes-exhausted", `A cluster has at most ${MAX_ROUTES.cluster} routes: ${remedy}`);
  }
}

function hostnameOf(tables: Tables, { nodeId }: NetworkRoute): string {
  return present(tables.nodes.get(nodeId), "The node of a route").facts.hostname;
}
