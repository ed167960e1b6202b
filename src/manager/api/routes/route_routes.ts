import { walk } from "../../../base/mod.ts";
import type { Command, NetworkRoute } from "../../../model/mod.ts";
import { ApiProblem, type Route } from "../../../protocol/http/mod.ts";
import { hasTakenOver, isLan } from "../../../protocol/mod.ts";
import type { Page, RouteView } from "../../../protocol/schema/mod.ts";
import { nothing } from "../../../protocol/schema/parts.ts";
import { closingQuery } from "../../../protocol/schema/prefix_uses.ts";
import {
  routePage,
  routePageQuery,
  routeQuery,
  routeRequest,
  routeView,
} from "../../../protocol/schema/route.ts";
import { takingBack } from "../../../protocol/schema/write_back.ts";
import { valueOf } from "../../state/mod.ts";
import {
  type ClusterContext,
  clusterRoute,
  type FieldNames,
  Found,
  submit,
} from "../cluster_context.ts";
import type { View } from "../control.ts";
import { visibleItems } from "../limited_operators.ts";
import { pageOf, type PageQuery } from "../page.ts";
import { newSourcesOf, requireOwnSources } from "../sources/source_addresses.ts";
import { closedByRoute, knowsRoute, requireUnused } from "./closing.ts";
import { findRouteTarget } from "./route_target.ts";

const IN_PATH = { in: "path", field: "network" } as const;

const addRoute = clusterRoute({
  method: "POST",
  path: "/v1/networks/{network}/routes",
  operationId: "addRoute",
  summary: "Route a prefix to an endpoint; succeeds if the same route already exists",
  access: "operator",
  scope: "cluster",
  status: 201,
  conditional: "if-match",
  problems: [
    "not-found",
    "revision-mismatch",
    "node-not-allowed",
    "subnet-taken",
    "subnet-in-use-on-host",
    "routes-exhausted",
    "upgrade-needed",
  ],
  body: takingBack(routeRequest, routeView, "state"),
  query: closingQuery,
  reply: routeView,
  handle: async (call) => {
    const { prefix, via = null, node: host = call.body.nodeId, keepsSource, source, to, standby } =
      call.body;
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const network = found.must(found.network(call.param, IN_PATH).object);
    const node = host === undefined
      ? undefined
      : found.must(found.node(host, { field: "/node" }).object);
    const target = via === null
      ? node && { nodeId: node.id, via: null }
      : findRouteTarget(view.state, network, { prefix, via, node });
    if (target === undefined) {
      throw new ApiProblem("invalid-value", 'Specify an endpoint in "via", or a host in "node"', {
        field: "/via",
      });
    }
    const route = {
      prefix,
      ...target,
      ...(source !== undefined && { source }),
      ...(to !== undefined && { to }),
    };
    const command: Command = {
      kind: "route.add",
      body: {
        networkId: network.id,
        ...route,
        ...(keepsSource && { keepsSource }),
        ...(standby && { standby }),
        ...found.tagAsked(),
      },
    };
    const sources = newSourcesOf(view.state, route);
    if (sources.length > 0 && view.state.wouldChange(command)) {
      await requireOwnSources(call, sources);
    }
    if (!view.state.routes(network.id).some((one) => one.prefix === prefix)) {
      const hosts = new Set(
        walk(view.state.endpointsOf(network.id)).filter(({ isHost }) => isHost).map(({ nodeId }) =>
          nodeId
        ),
      );
      await requireUnused(call, {
        command,
        prefixes: [{ prefix, role: "route" }],
        prefixesFor: (id) =>
          hosts.has(id) && knowsRoute(view.state, id, route) ? closedByRoute(route, id) : [],
      });
    }
    const value = await submit(call, command, { fieldOf });
    return { body: viewOf(view, valueOf("route.add", value)) };
  },
});

const listRoutes = clusterRoute({
  method: "GET",
  path: "/v1/networks/{network}/routes",
  operationId: "listRoutes",
  summary: "List a network's routes, ordered by prefix",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: routePageQuery,
  reply: routePage,
  isTagged: true,
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const network = found.must(found.network(call.param, IN_PATH).object);
    return {
      body: pageOfRoutes(view, view.state.routes(network.id), call.query),
      revision: view.state.tagOf(network, "routes"),
    };
  },
});

const listAllRoutes = clusterRoute({
  method: "GET",
  path: "/v1/routes",
  operationId: "listAllRoutes",
  summary: "List the routes of all networks, ordered by prefix",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: [],
  body: nothing,
  query: routePageQuery,
  reply: routePage,
  handle: async ({ context, query }) => {
    const view = await context.control.leader().read();
    const routes = visibleItems(context, (id) => view.state.routes(id));
    return { body: pageOfRoutes(view, routes, query) };
  },
});

const deleteRoute = clusterRoute({
  method: "DELETE",
  path: "/v1/networks/{network}/routes",
  operationId: "deleteRoute",
  summary:
    "Delete a route or one of its routers, or free the prefix of a node that no longer has pods",
  access: "operator",
  scope: "cluster",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "in-use", "subnet-in-use-on-host", "revision-mismatch", "upgrade-needed"],
  body: nothing,
  query: routeQuery,
  reply: nothing,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const { id } = found.network(call.param, IN_PATH);
    const { prefix, node } = call.query;
    const router = node !== undefined &&
      { nodeId: found.must(found.node(node, { field: "node" }).object).id };
    await submit(call, {
      kind: "route.delete",
      body: { networkId: id, prefix, ...router, ...found.tagAsked() },
    }, { found, fieldOf: () => null });
    return { body: undefined };
  },
});

/** `/v1/routes` and `/v1/networks/{network}/routes`. */
export const routeRoutes: readonly Route<ClusterContext>[] = [
  addRoute,
  listRoutes,
  listAllRoutes,
  deleteRoute,
];

const fieldOf: FieldNames = (field) =>
  field === "/networkId" ? null : field.replace("/nodeId", "/node");

function pageOfRoutes(
  view: View,
  routes: readonly NetworkRoute[],
  { limit, after }: PageQuery,
): Page<RouteView> {
  // With numbers of equal length, the order of the texts is that of the addresses.
  const keyOf = (prefix: string) =>
    prefix.replaceAll(/[0-9]+/g, (digits) => digits.padStart(3, "0"));
  const { items, next } = pageOf(
    routes.map((route) => ({ id: keyOf(route.prefix), route })),
    { limit, after: after && keyOf(after) },
    ({ route }) => viewOf(view, route),
  );
  return { items, next: next === null ? null : items.at(-1)?.prefix ?? null };
}

function viewOf(view: View, route: NetworkRoute): RouteView {
  const { prefix, networkId, keepsSource = false, to, isPods = false } = route;
  const standbys = route.standbys?.map((one) => {
    const { alive, hostFaults } = view.liveness(one.nodeId);
    const tookOver = alive && hasTakenOver(hostFaults, prefix);
    return { ...routerViewOf(view, { ...route, ...one }), tookOver };
  });
  return {
    prefix,
    networkId,
    kind: isPods ? "pods" : isLan(route) ? "lan" : "workload",
    ...routerViewOf(view, route),
    keepsSource,
    ...(to !== undefined && { to }),
    ...(standbys && { standbys }),
  };
}

function routerViewOf(
  view: View,
  route: NetworkRoute,
): Pick<RouteView, "nodeId" | "via" | "endpointId" | "source" | "state"> {
  const { nodeId, via, source } = route;
  const endpointId = view.state.endpointOfRoute(route)?.id ?? null;
  const isAttached = endpointId !== null && view.liveness(nodeId).attached.has(endpointId);
  return {
    nodeId,
    via,
    endpointId,
    ...(source !== undefined && { source }),
    state: endpointId === null ? "closed" : isAttached ? "open" : "unattached",
  };
}
