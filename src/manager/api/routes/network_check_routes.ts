import type { DirectionVerdict, NetworkCheck } from "../../../model/mod.ts";
import { ApiProblem, type Route } from "../../../protocol/http/mod.ts";
import { checkDigest, networkCheck } from "../../../protocol/schema/check.ts";
import type { CheckDigestView, NetworkCheckView } from "../../../protocol/schema/mod.ts";
import {
  formatTime,
  noQuery,
  nothing,
  pageOf as pageSchema,
  pageQuery,
} from "../../../protocol/schema/parts.ts";
import { trace, traceRequest } from "../../../protocol/schema/trace.ts";
import { type ClusterContext, clusterRoute, Found } from "../cluster_context.ts";
import { deviceFinder } from "../devices/device_routes.ts";
import { visibleNetworks } from "../limited_operators.ts";
import { pageOf } from "../page.ts";

const IN_PATH = { in: "path", field: "network" } as const;
const PATH = "/v1/networks/{network}/check";
/** Maximum number of faults of each network in the list of all checks. */
const MAX_LISTED_FAULTS = 4;

const checkNetwork = clusterRoute({
  method: "POST",
  path: PATH,
  operationId: "checkNetwork",
  // A retry joins the running check, or begins a new one, which is harmless.
  repeats: "by-content",
  summary: "Start a connectivity check between a network's hosts; GET returns the result",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: networkCheck,
  handle: async (call) => {
    const { control } = call.context;
    const view = await control.leader().read();
    const found = new Found(view, call);
    const { id } = found.must(found.network(call.param, IN_PATH).object);
    return { body: viewOf(await control.leader().checkNetwork(id), view.faults(id)) };
  },
});

const getCheck = clusterRoute({
  method: "GET",
  path: PATH,
  operationId: "getNetworkCheck",
  summary: "Get a network's latest check, running or finished",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: networkCheck,
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const { id, name } = found.must(found.network(call.param, IN_PATH).object);
    const check = view.check(id);
    if (check !== null) return { body: viewOf(check, view.faults(id)) };
    throw new ApiProblem(
      "not-found",
      `${name} has not been checked since this manager became the leader. Start a check with POST`,
    );
  },
});

const listChecks = clusterRoute({
  method: "GET",
  path: "/v1/checks",
  operationId: "listChecks",
  summary: "List a summary of each network's latest check, ordered by network ID",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: [],
  body: nothing,
  query: pageQuery,
  reply: pageSchema(checkDigest),
  handle: async ({ context, query }) => {
    const view = await context.control.leader().read();
    const checked = [...visibleNetworks(context)].flatMap(({ id }) => {
      const check = view.check(id);
      return check === null ? [] : { id, check };
    });
    return {
      body: pageOf(checked, query, ({ id, check }) => digestOf(viewOf(check, view.faults(id)))),
    };
  },
});

const runTrace = clusterRoute({
  method: "POST",
  path: "/v1/traces",
  operationId: "trace",
  // A retry sends the probe again, which is harmless.
  repeats: "by-content",
  summary: "Send a probe from a workload, and report how far it and its reply got",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: traceRequest,
  query: noQuery,
  reply: trace,
  handle: async ({ context, body }) => {
    const leader = context.control.leader();
    return { body: await leader.trace(body, deviceFinder(leader)) };
  },
});

/** `/v1/networks/{network}/check`, `/v1/checks` and `/v1/traces`. */
export const networkCheckRoutes: readonly Route<ClusterContext>[] = [
  checkNetwork,
  getCheck,
  listChecks,
  runTrace,
];

function digestOf(check: NetworkCheckView): CheckDigestView {
  const { networkId, finishedAt, directions, passed } = check;
  const faults = check.faults.slice(0, MAX_LISTED_FAULTS);
  return { networkId, finishedAt, directions, passed, faultCount: check.faults.length, faults };
}

function viewOf(
  { checkId, startedAtMs, finishedAtMs, ...same }: NetworkCheck,
  faults: readonly DirectionVerdict[],
): NetworkCheckView {
  return {
    ...same,
    faults,
    id: checkId,
    startedAt: formatTime(startedAtMs),
    finishedAt: finishedAtMs === null ? null : formatTime(finishedAtMs),
  };
}
