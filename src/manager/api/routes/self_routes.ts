import type * as z from "zod";
import { assert, type Id, type Principal } from "../../../base/mod.ts";
import type { NodePrincipal, QuestionKind, ReportOf } from "../../../model/mod.ts";
import type { Route } from "../../../protocol/http/mod.ts";
import {
  Header,
  LOG_LIMITS,
  MAX_METADATA_BYTES,
  MAX_METADATA_CHANGES,
  parsePiecesHeader,
  QUESTIONS,
} from "../../../protocol/mod.ts";
import { checkReport } from "../../../protocol/schema/check.ts";
import { connectionsReport } from "../../../protocol/schema/connections/connections.ts";
import { deviceReport } from "../../../protocol/schema/devices/device.ts";
import { publishReply, publishRequest } from "../../../protocol/schema/listing.ts";
import {
  certifyReply,
  certifyRequest,
  dialReport,
  echoReport,
  livenessReport,
  nodeReport,
  probeReport,
  reportReply,
  transportReport,
  unchangedReport,
} from "../../../protocol/schema/node.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import { logReport } from "../../../protocol/schema/logs/node_log.ts";
import { surveyReport } from "../../../protocol/schema/prefix_uses.ts";
import { countReport } from "../../../protocol/schema/rule.ts";
import { drainReport, portReport } from "../../../protocol/schema/service.ts";
import { traceReport } from "../../../protocol/schema/trace.ts";
import { valueOf } from "../../state/mod.ts";
import { type ClusterContext, clusterRoute, submit } from "../cluster_context.ts";

/** Maximum length of a report. It has the id of every endpoint of its host, and 30,000 of them fit. */
const MAX_REPORT_BYTES = 1024 * 1024;
/** Media type of the node stream, which consists of frames. */
const STREAM_TYPE = "application/vnd.agent.frames";

const openStream = clusterRoute({
  method: "GET",
  path: "/v1/self/projection",
  isPrompt: true,
  operationId: "openProjectionStream",
  summary: "Stream the calling node's desired state",
  access: "node",
  scope: "cluster",
  status: 200,
  streamType: STREAM_TYPE,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: nothing,
  handle: async ({ context, request }) => {
    const stream = await context.control.leader().openStream(
      nodeOf(context.principal).id,
      request.signal,
      parsePiecesHeader(request.headers.get(Header.pieces)),
      Number(request.headers.get(Header.level)) || 0,
    );
    return new Response(stream, {
      headers: { "content-type": STREAM_TYPE, "cache-control": "no-store" },
    });
  },
});

const report = clusterRoute({
  method: "POST",
  path: "/v1/self/report",
  isPrompt: true,
  operationId: "report",
  repeats: "by-content",
  summary: "Report the calling node's status and what it has applied",
  access: "node",
  scope: "cluster",
  status: 200,
  // Every node reports every few seconds.
  audit: "never",
  bodyLimitBytes: MAX_REPORT_BYTES,
  problems: [],
  body: nodeReport,
  query: noQuery,
  reply: reportReply,
  handle: async ({ context, body }) => ({
    body: await context.control.leader().report(nodeOf(context.principal).id, body),
  }),
});

const unchanged = clusterRoute({
  method: "POST",
  path: "/v1/self/unchanged",
  isPrompt: true,
  operationId: "reportUnchanged",
  repeats: "by-content",
  summary: "Confirm that the calling node's last report is still current; 404 if the leader does " +
    "not have it",
  access: "node",
  scope: "cluster",
  status: 200,
  audit: "never",
  problems: ["not-found"],
  body: unchangedReport,
  query: noQuery,
  reply: reportReply,
  handle: async ({ context, body }) => ({
    body: await context.control.leader().reportUnchanged(nodeOf(context.principal).id, body),
  }),
});

/** The route by which nodes answer one kind of question. */
function answerRoute<Kind extends QuestionKind>(
  kind: Kind,
  described: {
    readonly operationId: string;
    readonly summary: string;
    readonly body: z.ZodType<ReportOf<Kind>>;
    readonly bodyLimitBytes?: number;
  },
): Route<ClusterContext> {
  return clusterRoute({
    ...described,
    method: "POST",
    path: QUESTIONS[kind].path,
    isPrompt: true,
    repeats: "by-content",
    access: "node",
    scope: "cluster",
    status: 204,
    audit: "never",
    problems: [],
    query: noQuery,
    reply: nothing,
    handle: ({ context, body }) => {
      context.control.leader().answered(nodeOf(context.principal).id, kind, body);
      return { body: undefined };
    },
  });
}

const answers: Readonly<Record<QuestionKind, Route<ClusterContext>>> = {
  check: answerRoute("check", {
    operationId: "reportCheck",
    summary: "Report the calling node's results for a check that the leader requested",
    body: checkReport,
    bodyLimitBytes: MAX_REPORT_BYTES,
  }),
  probe: answerRoute("probe", {
    operationId: "reportProbe",
    summary: "Report whether the calling node can reach a host that wants to join its site",
    body: probeReport,
  }),
  echo: answerRoute("echo", {
    operationId: "reportEcho",
    summary:
      "Report whether the calling node is answering the probes that verify its site membership",
    body: echoReport,
  }),
  transport: answerRoute("transport", {
    operationId: "reportTransport",
    summary: "Report whether ESP or UDP passes between the calling node and another host",
    body: transportReport,
  }),
  dial: answerRoute("dial", {
    operationId: "reportDials",
    summary: "Report which current or prospective managers the calling node can reach",
    body: dialReport,
  }),
  count: answerRoute("count", {
    operationId: "reportCounts",
    summary: "Report a network's rule counters on the calling node",
    body: countReport,
    bodyLimitBytes: MAX_REPORT_BYTES,
  }),
  survey: answerRoute("survey", {
    operationId: "reportUses",
    summary: "Report what the calling node would lose access to if the given prefixes were blocked",
    body: surveyReport,
  }),
  ports: answerRoute("ports", {
    operationId: "reportPorts",
    summary: "Report which of the given ports other programs use on the calling node",
    body: portReport,
  }),
  drain: answerRoute("drain", {
    operationId: "reportDrain",
    summary: "Report whether the calling node still uses a replica",
    body: drainReport,
  }),
  devices: answerRoute("devices", {
    operationId: "reportDevices",
    summary: "Report the state of a network's device tunnel on the calling node",
    body: deviceReport,
    bodyLimitBytes: MAX_REPORT_BYTES,
  }),
  liveness: answerRoute("liveness", {
    operationId: "reportLiveness",
    summary: "Report which of the given hosts still answer the calling node on a network",
    body: livenessReport,
  }),
  log: answerRoute("log", {
    operationId: "reportLog",
    summary: "Submit the log lines that the leader requested from the calling node",
    body: logReport,
    bodyLimitBytes: 2 * LOG_LIMITS.bytes,
  }),
  connections: answerRoute("connections", {
    operationId: "reportConnections",
    summary: "Submit the calling node's result of a search of a connection log",
    body: connectionsReport,
    bodyLimitBytes: 4 * MAX_REPORT_BYTES,
  }),
  trace: answerRoute("trace", {
    operationId: "reportSightings",
    summary: "Report the calling node's observations of a trace probe",
    body: traceReport,
    bodyLimitBytes: MAX_REPORT_BYTES,
  }),
};

const certify = clusterRoute({
  method: "POST",
  path: "/v1/self/certificate",
  operationId: "certify",
  repeats: "by-content",
  summary: "Issue a certificate for the calling node's new key",
  access: "renewal",
  scope: "cluster",
  status: 200,
  problems: ["not-found", "csr-rejected", "clock-skewed", "recovering-too-often", "node-exists"],
  body: certifyRequest,
  query: noQuery,
  reply: certifyReply,
  handle: async ({ context, body }) => ({
    body: await context.control.leader().certify(nodeOf(context.principal), body),
  }),
});

const publishContainers = clusterRoute({
  method: "POST",
  path: "/v1/self/containers",
  operationId: "publishContainers",
  summary: "Publish the shared labels of the calling node's containers",
  access: "node",
  scope: "cluster",
  status: 200,
  audit: "never",
  bodyLimitBytes: (MAX_METADATA_CHANGES + 1) * MAX_METADATA_BYTES.container,
  problems: ["upgrade-needed"],
  body: publishRequest,
  query: noQuery,
  reply: publishReply,
  handle: async (call) => {
    const body = { nodeId: nodeOf(call.context.principal).id, containers: call.body.containers };
    const value = await submit(call, { kind: "containers.publish", body });
    return { body: valueOf("containers.publish", value) };
  },
});

/** `/v1/self`: routes that a node calls with its own certificate. */
export const selfRoutes: readonly Route<ClusterContext>[] = [
  openStream,
  report,
  unchanged,
  ...Object.values(answers),
  publishContainers,
  certify,
];

/** The access rules of these routes admit only nodes. */
function nodeOf(principal: Principal): NodePrincipal & { readonly id: Id } {
  assert(
    principal.kind === "node" || principal.kind === "recovering",
    "a route under /v1/self is for nodes",
  );
  return principal;
}
