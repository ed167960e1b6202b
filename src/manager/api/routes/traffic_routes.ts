import type { Route } from "../../../protocol/http/mod.ts";
import { trafficView } from "../../../protocol/schema/network.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import { type ClusterContext, clusterRoute } from "../cluster_context.ts";

const getTraffic = clusterRoute({
  method: "GET",
  path: "/v1/traffic",
  operationId: "getTraffic",
  summary:
    "The busiest pairs of hosts on encrypted networks, and the busiest plain networks; hosts measure for 30 s after each request",
  access: "operator",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: trafficView,
  handle: async ({ context }) => ({
    body: (await context.control.leader().read()).traffic(),
  }),
});

/** `/v1/traffic`. */
export const trafficRoutes: readonly Route<ClusterContext>[] = [getTraffic];
