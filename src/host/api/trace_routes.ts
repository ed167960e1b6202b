import type { Route } from "../../protocol/http/mod.ts";
import { noQuery } from "../../protocol/schema/parts.ts";
import { trace, traceRequest } from "../../protocol/schema/trace.ts";
import { type HostContext, hostRoute } from "./host_context.ts";

const traceAlone = hostRoute({
  method: "POST",
  path: "/v1/self/traces",
  operationId: "traceAlone",
  repeats: "by-content",
  summary: "Send a probe from a local workload and report what this host observes; works without " +
    "a leader",
  access: "local-root",
  status: 200,
  problems: [],
  body: traceRequest,
  query: noQuery,
  reply: trace,
  handle: async ({ context, body }) => ({ body: await context.host.trace(body) }),
});

/** `/v1/self/traces`. */
export const traceRoutes: readonly Route<HostContext>[] = [traceAlone];
