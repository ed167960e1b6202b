import * as z from "zod";
import { noQuery, nothing } from "../schema/parts.ts";
import { defineRoute, type Route } from "./route.ts";

/** Media type of Prometheus' text format. */
const METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/** `GET /metrics`. Each agent answers for itself, also without a leader. */
export function metricsRoute<Context>(
  access: Route<Context>["access"],
  metrics: () => Promise<string> = () => Promise.resolve(""),
): Route<Context> {
  return defineRoute({
    method: "GET",
    path: "/metrics",
    operationId: "getMetrics",
    summary: "Get this agent's Prometheus metrics; the leader also includes cluster metrics",
    access,
    status: 200,
    streamType: METRICS_TYPE,
    problems: [],
    body: nothing,
    query: noQuery,
    reply: z.string(),
    handle: async () =>
      new Response(await metrics(), { headers: { "content-type": METRICS_TYPE } }),
  });
}
