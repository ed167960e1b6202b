import type { Settings } from "../../../model/mod.ts";
import type { Answer, Route } from "../../../protocol/http/mod.ts";
import { Level, siteMtuBytesOf } from "../../../protocol/mod.ts";
import {
  backupView,
  caReply,
  clusterPatch,
  clusterView,
  healthView,
} from "../../../protocol/schema/cluster.ts";
import type { ClusterPatch, ClusterView } from "../../../protocol/schema/mod.ts";
import { joinReply, joinRequest } from "../../../protocol/schema/node.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import { takingBack } from "../../../protocol/schema/write_back.ts";
import { valueOf } from "../../state/mod.ts";
import { type ClusterContext, clusterRoute, patching, submit } from "../cluster_context.ts";
import type { View } from "../control.ts";
import { backupResponse } from "./backup_response.ts";

const getCluster = clusterRoute({
  method: "GET",
  path: "/v1/cluster",
  operationId: "getCluster",
  summary: "Get the cluster and its settings",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: clusterView,
  handle: async ({ context }) => {
    const { state } = await context.control.leader().read();
    return answerOf(state, state.settings, state.settingsRevision);
  },
});

const updateCluster = clusterRoute({
  method: "PATCH",
  path: "/v1/cluster",
  operationId: "updateCluster",
  summary: "Update the cluster's settings",
  access: "operator",
  scope: "cluster",
  status: 200,
  conditional: "if-match",
  problems: ["revision-mismatch"],
  body: takingBack(clusterPatch, clusterView),
  query: noQuery,
  reply: clusterView,
  handle: (call) =>
    patching(call, async (found) => {
      const value = await submit(call, {
        kind: "cluster.update",
        body: { settings: changedSettings(call.body), ...found.revisionAsked() },
      });
      const { settings, settingsRevision } = valueOf("cluster.update", value);
      return answerOf(found.view.state, settings, settingsRevision);
    }),
});

const backup = clusterRoute({
  method: "POST",
  path: "/v1/cluster/backup",
  operationId: "backup",
  // Each answer is a new backup under a new key.
  repeats: "by-content",
  summary:
    "Create an encrypted backup of the cluster's state; its key is returned only in this response",
  access: "manager",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: backupView,
  handle: async ({ context }) => backupResponse(await context.control.leader().backup()),
});

const getCa = clusterRoute({
  method: "GET",
  path: "/v1/ca",
  operationId: "getCa",
  summary: "Get the certificates that this cluster trusts; served by every manager",
  access: "anyone",
  scope: "open",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: caReply,
  handle: ({ context: { control, principal } }) => ({
    body: { ...control.ca(), ...(principal.kind === "anonymous" && { incarnation: undefined }) },
  }),
});

const join = clusterRoute({
  method: "POST",
  path: "/v1/join",
  operationId: "join",
  repeats: "by-content",
  summary: "Join the cluster; a retry with the same token and key gets the same response",
  access: "anyone",
  scope: "cluster",
  status: 200,
  problems: [
    "token-unknown",
    "token-expired",
    "token-used-up",
    "token-dead",
    "not-found",
    "node-exists",
    "quota-exceeded",
    "csr-rejected",
    "address-unreachable",
    "managers-apart",
    "trial-needed",
    "approval-needed",
    "name-taken",
    "address-taken",
    "encryption-unavailable",
    "port-taken",
    "indexes-exhausted",
    "upgrade-needed",
  ],
  body: joinRequest,
  query: noQuery,
  reply: joinReply,
  handle: async ({ context, body }) => ({
    body: await context.control.leader().join(body, context.peerAddress),
  }),
});

const getHealth = clusterRoute({
  method: "GET",
  path: "/healthz",
  isPrompt: true,
  operationId: "getHealth",
  summary: "Check that this manager's process is running",
  access: "anyone",
  scope: "open",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: healthView,
  handle: () => ({ body: { status: "ok" } }),
});

const getReadiness = clusterRoute({
  method: "GET",
  path: "/readyz",
  isPrompt: true,
  operationId: "getReadiness",
  summary:
    "Check that this manager is the leader and can read the state; other managers return 421",
  access: "discovery",
  scope: "open",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: healthView,
  handle: async ({ context }) => {
    await context.control.leader().read();
    return { body: { status: "ok" } };
  },
});

/** `/v1/cluster`, and the routes for hosts that are not members yet. */
export const clusterRoutes: readonly Route<ClusterContext>[] = [
  getCluster,
  updateCluster,
  backup,
  getCa,
  join,
  getHealth,
  getReadiness,
];

function answerOf(state: View["state"], settings: Settings, revision: number): Answer<ClusterView> {
  const { clusterId, incarnation, level } = state;
  // A program may send back all that it has read, so a setting is shown only at a level that takes it.
  const shown = level < Level.sites
    ? settings
    : { ...settings, siteMtuBytes: siteMtuBytesOf(settings) };
  return { body: { id: clusterId, incarnation, level, settings: shown, revision }, revision };
}

/** The settings of a patch. Its type also allows `undefined`, which JSON does not have. */
function changedSettings({ settings = {} }: ClusterPatch): Partial<Settings> {
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}
