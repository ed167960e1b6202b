import type { Route } from "../../../protocol/http/mod.ts";
import { trafficView } from "../../../protocol/schema/network.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import { pathsView } from "../../../protocol/schema/path.ts";
import { type ClusterContext, clusterRoute } from "../cluster_context.ts";

const getTraffic = clusterRoute({
  method: "GET",
  path: "/v1/traffic",
  operationId: "getTraffic",
  summary: "List the busiest host pairs on encrypted networks, and the busiest plain networks; " +
    "hosts measure for 30 s after each request",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: trafficView,
  handle: async ({ context }) => ({
    body: (await context.control.leader().read()).traffic(),
  }),
});

const getPaths = clusterRoute({
  method: "GET",
  path: "/v1/paths",
  operationId: "getPaths",
  summary:
    "List the paths between hosts in different sites, with their relays and round-trip times",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: pathsView,
  handle: async ({ context }) => ({ body: (await context.control.leader().read()).paths() }),
});

/** `/v1/traffic` and `/v1/paths`. */
export const trafficRoutes: readonly Route<ClusterContext>[] = [getTraffic, getPaths];
