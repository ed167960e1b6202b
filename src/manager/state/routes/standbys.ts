/** The list of a route's routers. Hosts choose among them, so a failover changes nothing here. */
import { type Id, present } from "../../../base/mod.ts";
import type { Network, NetworkRoute } from "../../../model/mod.ts";
import {
  isLan,
  Level,
  MAX_ROUTES_OF_HOST,
  MAX_STANDBYS,
  routersOf,
  siteOf,
  spokeOf,
} from "../../../protocol/mod.ts";
import { requireLevel, STANDBY_ROUTER } from "../levels.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { lanRoutersOf, requireNoHostsIn } from "./claims.ts";
import { requireSameMapping, requireSingleMapping } from "./mapping.ts";
import { withoutRouter } from "./route_table.ts";

/** The present route of a prefix with one more router; the same object if it has that one. @throws {Rejected} */
export function withStandby(tables: Tables, network: Network, asked: NetworkRoute): NetworkRoute {
  const { prefix, nodeId, via, source } = asked;
  const route = tables.routes.get(prefix);
  if (route?.networkId !== network.id || route.isPods === true) {
    reject(
      "not-found",
      `The network ${network.name} has no route ${prefix}. Add its first router without --standby`,
      { field: "/prefix" },
    );
  }
  if (isLan(route) !== isLan(asked)) {
    rejectValue(
      "/via",
      `${prefix} is routed to a ${
        isLan(route) ? "host" : "workload"
      }, so its standby must be one, too`,
    );
  }
  if (asked.keepsSource && !route.keepsSource) {
    rejectValue(
      "/keepsSource",
      `All routers for ${prefix} must handle source addresses the same way. ` +
        "Add the first router again with --keep-source",
    );
  }
  if (asked.to !== undefined) requireSameMapping(network, route, asked);
  const nodeOf = (id: Id) => present(tables.nodes.get(id), "The node of a router");
  const [first, added] = [nodeOf(route.nodeId), nodeOf(nodeId)];
  if (spokeOf(first) !== spokeOf(added)) {
    rejectValue(
      "/nodeId",
      "A route's routers must all be in hubs, or all in one spoke. " +
        `${first.facts.hostname} is in the site ${siteOf(first)}, but ${added.facts.hostname} is ` +
        `in ${siteOf(added)}`,
    );
  }
  const same = routersOf(route).find((one) => one.nodeId === nodeId);
  if (same?.via === via) return source === undefined ? route : withSource(route, nodeId, source);
  if (same !== undefined) {
    rejectValue(
      "/nodeId",
      `${prefix} already has the router ${same.via} on ${nodeOf(nodeId).facts.hostname}. ` +
        "Choose a different host",
    );
  }
  const listed = tables.level >= Level.spokes && { since: tables.revision };
  const next = {
    ...route,
    standbys: [...route.standbys ?? [], {
      nodeId,
      via,
      ...(source !== undefined && { source }),
      ...listed,
    }],
  };
  if (next.standbys.length > MAX_STANDBYS) {
    reject("routes-exhausted", `A route can have at most ${MAX_STANDBYS} standby routers`);
  }
  requireSingleMapping(tables, { ...route, nodeId });
  requireRoomOnHost(tables, asked);
  // An older router answers no echoes, and would count as dead.
  for (const one of routersOf(next)) {
    requireLevel(tables, STANDBY_ROUTER, nodeOf(one.nodeId), "/nodeId");
  }
  return next;
}

/** The route with this source for its router on a node; the same object if it has that. */
function withSource(route: NetworkRoute, nodeId: Id, source: string): NetworkRoute {
  if (routersOf(route).some((one) => one.nodeId === nodeId && one.source === source)) return route;
  if (route.nodeId === nodeId) return { ...route, source };
  const standbys = (route.standbys ?? []).map((one) =>
    one.nodeId === nodeId ? { ...one, source } : one
  );
  return { ...route, standbys };
}

/** Checks that a host can have one more router on a network. @throws {Rejected} */
export function requireRoomOnHost(tables: Tables, { networkId, nodeId }: NetworkRoute): void {
  const own = tables.routes.ofNode(nodeId).filter((one) =>
    one.networkId === networkId && one.isPods !== true
  );
  if (own.length < MAX_ROUTES_OF_HOST) return;
  reject(
    "routes-exhausted",
    `A host can route at most ${MAX_ROUTES_OF_HOST} prefixes per network. ` +
      "Remove some, or merge adjacent ones into a shorter prefix",
  );
}

/** The route without its router on a node. @throws {Rejected} also for the last one, whose end would open the prefix */
export function withRouterRemoved(tables: Tables, route: NetworkRoute, nodeId: Id): NetworkRoute {
  const hostname = tables.nodes.get(nodeId)?.facts.hostname ?? nodeId;
  if (!routersOf(route).some((one) => one.nodeId === nodeId)) {
    reject("not-found", `${route.prefix} has no router on ${hostname}. See \`agent route ls\``);
  }
  const next = withoutRouter(route, nodeId);
  if (next === null) {
    reject(
      "in-use",
      `${hostname} has the only router for ${route.prefix}. To delete the route, omit --node`,
    );
  }
  requireNoHostsIn(
    tables,
    route.prefix,
    lanRoutersOf(tables, next),
    "/nodeId",
    tables.spokeOfNode(nodeId),
  );
  return next;
}
