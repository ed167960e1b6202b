import type { Moment, Token } from "../../../model/mod.ts";
import {
  ApiProblem,
  assertNoOperator,
  problemOfRejection,
  type Route,
} from "../../../protocol/http/mod.ts";
import { DEFAULT_LIFETIMES_MS, DEFAULT_REMOVE_AFTER_MS } from "../../../protocol/mod.ts";
import {
  tokenCreated,
  tokenExtension,
  tokenRequest,
  tokenView,
} from "../../../protocol/schema/cluster.ts";
import type { TokenView } from "../../../protocol/schema/mod.ts";
import {
  noQuery,
  nothing,
  pageOf as pageSchema,
  pageQuery,
} from "../../../protocol/schema/parts.ts";
import { isTokenDead, valueOf } from "../../state/mod.ts";
import {
  type ClusterContext,
  clusterRoute,
  Found,
  idFromPath,
  notFound,
  originOf,
  sameFields,
  submit,
} from "../cluster_context.ts";
import type { View } from "../control.ts";
import { lifetimeView } from "../lifetime_view.ts";
import { pageOf } from "../page.ts";

/** A box may lie in a store for years before its first boot. */
const IMAGE_LIFETIME_MS = 5 * 365 * 24 * 3_600_000;
const IN_PATH = { in: "path", field: "token" } as const;

const createToken = clusterRoute({
  method: "POST",
  path: "/v1/tokens",
  operationId: "createToken",
  summary: "Create a join token; its secret is returned only in this response",
  access: "operator",
  scope: "cluster",
  status: 201,
  problems: ["token-already-shown", "not-found"],
  body: tokenRequest,
  query: noQuery,
  reply: tokenCreated,
  handle: async (call) => {
    const { control, principal } = call.context;
    const { role, lifetimeMs, uses, labels = {}, site, isSpoke, replacesNode } = call.body;
    const { needsApproval, isEphemeral, removeAfterMs } = call.body;
    if (removeAfterMs !== undefined && !isEphemeral) {
      const message =
        "Only ephemeral hosts are removed automatically. Add --ephemeral (`isEphemeral` in the API)";
      throw problemOfRejection(
        { code: "invalid-value", message, field: "/removeAfterMs" },
        sameFields,
      );
    }
    if (role === "manager") assertNoOperator(principal, "create a manager token");
    // Operators may label any node, but may not move one: a site decides what is sent in the clear.
    if (site !== undefined) assertNoOperator(principal, "create a token for a site");
    const replaced = replacesNode === undefined
      ? undefined
      : new Found(await control.leader().read(), call).node(replacesNode, {
        field: "/replacesNode",
      });
    const { outcome, text } = await control.leader().createToken({
      ...originOf(call),
      token: {
        id: control.newId(),
        role: role ?? "worker",
        lifetimeMs: lifetimeMs ?? (needsApproval ? IMAGE_LIFETIME_MS : DEFAULT_LIFETIMES_MS.token),
        uses: uses ?? 1,
        ...(Object.keys(labels).length > 0 && { labels }),
        ...(site !== undefined && { site }),
        ...(isSpoke && { isSpoke }),
        ...(needsApproval && { needsApproval }),
        ...(isEphemeral && { removeAfterMs: removeAfterMs ?? DEFAULT_REMOVE_AFTER_MS }),
        ...(replaced !== undefined && { replacesNode: replaced.id }),
        ...(principal.kind === "operator" && { operatorId: principal.id }),
      },
    });
    if (!outcome.ok) throw problemOfRejection(outcome.rejection, sameFields);
    const token = valueOf("token.create", outcome.value);
    if (text === null) {
      throw new ApiProblem(
        "token-already-shown",
        `This request already created the token ${token.id}, and tokens are shown only once. ` +
          "Delete it and create a new one",
        { details: { token: token.id } },
      );
    }
    return {
      body: { ...viewOf(token, token.created), token: text },
      revision: token.revision,
      location: `/v1/tokens/${token.id}`,
    };
  },
});

const listTokens = clusterRoute({
  method: "GET",
  path: "/v1/tokens",
  operationId: "listTokens",
  summary: "List join tokens without their secrets, ordered by ID",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: pageQuery,
  reply: pageSchema(tokenView),
  handle: async ({ context, query }) => {
    const { state } = await context.control.leader().read();
    return { body: pageOf(state.tokens.values(), query, (token) => presentViewOf(token, state)) };
  },
});

const getToken = clusterRoute({
  method: "GET",
  path: "/v1/tokens/{token}",
  operationId: "getToken",
  summary: "Get a join token without its secret, by ID or by the base64url SHA-256 of the secret",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: tokenView,
  handle: async ({ context, param }) => {
    const { state } = await context.control.leader().read();
    const token = state.tokens.get(param) ?? state.tokenBySecret(param);
    if (token === undefined) throw notFound("token", param, IN_PATH);
    return { body: presentViewOf(token, state), revision: token.revision };
  },
});

const extendToken = clusterRoute({
  method: "POST",
  path: "/v1/tokens/{token}/extend",
  operationId: "extendToken",
  summary: "Give a join token more time or more uses, even after it has expired. " +
    "A revoked token cannot be extended",
  access: "manager",
  scope: "cluster",
  status: 200,
  problems: ["not-found", "token-dead", "token-expired", "upgrade-needed"],
  body: tokenExtension,
  query: noQuery,
  reply: tokenView,
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const { lifetimeMs, uses } = call.body;
    const body = {
      id: found.byId("token", view.state.tokens, call.param).id,
      ...(lifetimeMs !== undefined && { lifetimeMs }),
      ...(uses !== undefined && { uses }),
    };
    const done = await submit(call, { kind: "token.extend", body }, { found });
    const token = valueOf("token.extend", done);
    return { body: viewOf(token, view.state.now), revision: token.revision };
  },
});

const deleteToken = clusterRoute({
  method: "DELETE",
  path: "/v1/tokens/{token}",
  operationId: "deleteToken",
  summary: "Delete a join token, so that no more nodes can join with it",
  access: "operator",
  scope: "cluster",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "revision-mismatch"],
  body: nothing,
  query: noQuery,
  reply: nothing,
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const { id } = found.byId("token", view.state.tokens, call.param);
    await submit(call, {
      kind: "token.delete",
      body: { id, ...found.revisionAsked() },
    }, { found, fieldOf: idFromPath });
    return { body: undefined };
  },
});

/** `/v1/tokens`. */
export const tokenRoutes: readonly Route<ClusterContext>[] = [
  createToken,
  listTokens,
  getToken,
  extendToken,
  deleteToken,
];

function presentViewOf(token: Token, { now, rootHistory }: View["state"]): TokenView {
  return { ...viewOf(token, now), ...(isTokenDead(token, rootHistory) && { dead: true }) };
}

/** The token without the hash of its secret, which no client may see. */
function viewOf(token: Token, now: Moment): TokenView {
  const { id, role, usesLeft, usesGranted, labels, site, isSpoke, replacesNode, revision } = token;
  return {
    id,
    role,
    usesLeft,
    usesGranted,
    labels,
    site,
    isSpoke,
    needsApproval: token.needsApproval,
    ...(token.removeAfterMs !== undefined &&
      { isEphemeral: true, removeAfterMs: token.removeAfterMs }),
    replacesNode,
    ...lifetimeView(token, now),
    revision,
  };
}
