import type { Route } from "../../../protocol/http/mod.ts";
import {
  connectionsRequest,
  connectionsView,
} from "../../../protocol/schema/connections/connections.ts";
import { noQuery } from "../../../protocol/schema/parts.ts";
import { type ClusterContext, clusterRoute, Found } from "../cluster_context.ts";
import { limitsOf } from "../limited_operators.ts";

/** It is no `GET`, because viewers may call those. */
export const searchConnections: Route<ClusterContext> = clusterRoute({
  method: "POST",
  path: "/v1/networks/{network}/connections",
  operationId: "searchConnections",
  repeats: "by-content",
  summary: "Search a network's connection log, or list its open connections; queries the hosts " +
    "on every request",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found", "log-unavailable"],
  body: connectionsRequest,
  query: noQuery,
  reply: connectionsView,
  handle: async (call) => {
    const { search } = await import("./search.ts");
    const leader = call.context.control.leader();
    const found = new Found(await leader.read(), call);
    const place = { in: "path", field: "network" } as const;
    const network = found.must(found.network(call.param, place).object);
    return { body: await search(leader, network, call.body, limitsOf(call.context)) };
  },
});
