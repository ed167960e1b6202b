/** The routes about hosts that are no longer members, or that a restore has lost. */
import type { Route } from "../../../protocol/http/mod.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import {
  rejoinCheck,
  rejoinOutlook,
  removalReply,
  unlistedHostsView,
} from "../../../protocol/schema/removals/removals.ts";
import { type ClusterContext, clusterRoute } from "../cluster_context.ts";

const getRemoval = clusterRoute({
  method: "GET",
  path: "/v1/removals/{nodeId}",
  operationId: "getRemoval",
  summary: "Check whether the node with this ID was removed automatically, or lost in a restore",
  // A removed host has no valid certificate. Node IDs are random, so a stranger learns nothing about any node.
  access: "anyone",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: removalReply,
  handle: async ({ context, param: id }) => {
    const { state } = await context.control.leader().read();
    const membership = state.membershipOf(id, context.headers.incarnation);
    return {
      body: {
        v: 1,
        isMember: membership === "member",
        isEvicted: membership === "evicted",
        ...(membership === "unlisted" && { isUnlisted: true as const }),
      } as const,
    };
  },
});

const checkRejoin = clusterRoute({
  method: "POST",
  path: "/v1/removals/{nodeId}/check-rejoin",
  operationId: "checkRejoin",
  repeats: "by-content",
  summary: "Check that an unlisted host could rejoin, before it takes its networks down",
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
    "clock-skewed",
  ],
  body: rejoinCheck,
  query: noQuery,
  reply: rejoinOutlook,
  handle: async ({ context, param: id, body }) => ({
    body: await context.control.leader().checkRejoin(id, body, context.peerAddress),
  }),
});

const listUnlistedHosts = clusterRoute({
  method: "GET",
  path: "/v1/unlisted-hosts",
  operationId: "listUnlistedHosts",
  summary: "List the running hosts that a restored cluster has no record of",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: unlistedHostsView,
  handle: async ({ context }) => ({
    body: { items: (await context.control.leader().read()).unlisted() },
  }),
});

/** `/v1/removals` and `/v1/unlisted-hosts`. */
export const removalRoutes: readonly Route<ClusterContext>[] = [
  getRemoval,
  checkRejoin,
  listUnlistedHosts,
];
