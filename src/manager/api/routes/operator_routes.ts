import type { Id } from "../../../base/mod.ts";
import type { Moment, Operator } from "../../../model/mod.ts";
import { ApiProblem, type Route } from "../../../protocol/http/mod.ts";
import { DEFAULT_LIFETIMES_MS } from "../../../protocol/mod.ts";
import type { OperatorView } from "../../../protocol/schema/mod.ts";
import {
  accessView,
  loginReply,
  loginRequest,
  nodeName,
  operatorCreated,
  operatorExtension,
  operatorPatch,
  operatorRequest,
  operatorView,
} from "../../../protocol/schema/operator.ts";
import {
  noQuery,
  nothing,
  pageOf as pageSchema,
  pageQuery,
} from "../../../protocol/schema/parts.ts";
import { isAllowed, operatorRemainingMs, valueOf } from "../../state/mod.ts";
import {
  type ClusterContext,
  clusterRoute,
  doneOf,
  Found,
  originOf,
  submit,
} from "../cluster_context.ts";
import { lifetimeView } from "../lifetime_view.ts";
import { defaultNodesOf, limitsOf } from "../limited_operators.ts";
import { pageOf } from "../page.ts";

const createOperator = clusterRoute({
  method: "POST",
  path: "/v1/operators",
  operationId: "createOperator",
  summary: "Add an operator; its login token is returned only in this response",
  access: "manager",
  scope: "cluster",
  status: 201,
  problems: ["name-taken", "in-use", "token-already-shown", "upgrade-needed"],
  body: operatorRequest,
  query: noQuery,
  reply: operatorCreated,
  handle: async (call) => {
    const { control } = call.context;
    const { name, role = "viewer", lifetimeMs = DEFAULT_LIFETIMES_MS.operator } = call.body;
    const { limits } = call.body;
    const wanted = { id: control.newId(), name, role, lifetimeMs, ...(limits && { limits }) };
    const { outcome, text } = await control.leader().operators.create(originOf(call), wanted);
    const operator = valueOf("operator.create", doneOf(outcome));
    if (text === null) {
      throw new ApiProblem(
        "token-already-shown",
        `${name} was already added, and the token is shown only once. ` +
          `Run \`agent operator rm ${name}\`, then add the operator again`,
      );
    }
    return {
      body: { ...viewOf(operator, operator.created), token: text },
      revision: operator.revision,
    };
  },
});

const listOperators = clusterRoute({
  method: "GET",
  path: "/v1/operators",
  operationId: "listOperators",
  summary: "List operators, ordered by ID",
  access: "operator",
  scope: "cluster",
  status: 200,
  problems: [],
  body: nothing,
  query: pageQuery,
  reply: pageSchema(operatorView),
  handle: async ({ context: { control }, query }) => {
    const { state } = await control.leader().read();
    const now = { timeMs: control.stateTimeMs(), steadyMs: control.steadyMs() };
    const byOperator = Map.groupBy(
      state.devices.values().flatMap((table) => table.all()),
      ({ operatorId }) => operatorId,
    );
    const body = pageOf(state.operators.values(), query, (one) => {
      const devices = byOperator.get(one.id)?.map(({ networkId, name }) => (
        { network: state.networks.get(networkId)?.name ?? networkId, name }
      ));
      return { ...viewOf(one, now), ...(devices && { devices }) };
    });
    return { body };
  },
});

const extendOperator = clusterRoute({
  method: "POST",
  path: "/v1/operators/{operator}/extend",
  operationId: "extendOperator",
  summary: "Extend an operator's access, even after it has expired. The existing login stays valid",
  access: "manager",
  scope: "cluster",
  status: 200,
  problems: ["not-found", "token-expired", "upgrade-needed"],
  body: operatorExtension,
  query: noQuery,
  reply: operatorView,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const { lifetimeMs } = call.body;
    const body = { id: idIn(found, call.param), ...(lifetimeMs !== undefined && { lifetimeMs }) };
    const done = await submit(call, { kind: "operator.extend", body }, { found });
    const operator = valueOf("operator.extend", done);
    return { body: viewOf(operator, found.view.state.now), revision: operator.revision };
  },
});

const updateOperator = clusterRoute({
  method: "PATCH",
  path: "/v1/operators/{operator}",
  operationId: "updateOperator",
  summary: "Change a limited operator's patterns, node labels or quotas, with immediate effect",
  access: "manager",
  scope: "cluster",
  status: 200,
  conditional: "if-match",
  problems: ["not-found", "revision-mismatch", "upgrade-needed"],
  body: operatorPatch,
  query: noQuery,
  reply: operatorView,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const given = Object.entries(call.body.limits).filter(([, value]) => value !== undefined);
    const body = {
      id: idIn(found, call.param),
      limits: Object.fromEntries(given),
      ...found.revisionAsked(),
    };
    const done = await submit(call, { kind: "operator.update", body }, { found });
    const operator = valueOf("operator.update", done);
    return { body: viewOf(operator, found.view.state.now), revision: operator.revision };
  },
});

const getAccess = clusterRoute({
  method: "GET",
  path: "/v1/access",
  operationId: "getAccess",
  summary: "Get the caller's own role and limits",
  access: "operator",
  scope: "open",
  status: 200,
  problems: [],
  body: nothing,
  query: noQuery,
  reply: accessView,
  handle: async ({ context }) => {
    // Another manager may not know the latest limits.
    await context.control.leader().read();
    const [{ principal }, limits] = [context, limitsOf(context)];
    const role = principal.kind === "operator" ? principal.role : "manager" as const;
    return { body: { role, ...(limits && { limits }) } };
  },
});

const deleteOperator = clusterRoute({
  method: "DELETE",
  path: "/v1/operators/{operator}",
  operationId: "deleteOperator",
  summary:
    "Remove an operator by ID or name, close their connections and revoke the join tokens they created",
  access: "manager",
  scope: "cluster",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "revision-mismatch"],
  body: nothing,
  query: noQuery,
  reply: nothing,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const id = idIn(found, call.param);
    await submit(call, { kind: "operator.delete", body: { id, ...found.revisionAsked() } }, {
      found,
    });
    return { body: undefined };
  },
});

const login = clusterRoute({
  method: "POST",
  path: "/v1/login",
  operationId: "login",
  repeats: "by-content",
  summary: "Issue an operator certificate. " +
    "The first request requires the login token, and renewals require the same key",
  access: "anyone",
  scope: "open",
  status: 200,
  problems: [
    "token-unknown",
    "token-expired",
    "token-used-up",
    "token-dead",
    "not-found",
    "csr-rejected",
    "clock-skewed",
  ],
  body: loginRequest,
  query: noQuery,
  reply: loginReply,
  handle: async ({ context, body }) => ({
    body: await context.control.leader().operators.login(body),
  }),
});

const listNodeNames = clusterRoute({
  method: "GET",
  path: "/v1/node-names",
  operationId: "listNodeNames",
  summary: "List the hostnames of the nodes that the caller can use, ordered by ID",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: [],
  body: nothing,
  query: pageQuery,
  reply: pageSchema(nodeName),
  handle: async ({ context, query }) => {
    const { state } = await context.control.leader().read();
    const granted = limitsOf(context) && defaultNodesOf(context);
    const nodes = state.nodes.values().filter((node) => !granted || isAllowed(granted, node));
    return { body: pageOf(nodes, query, ({ id, facts }) => ({ id, hostname: facts.hostname })) };
  },
});

/** `/v1/operators`, `/v1/access`, `/v1/login` and `/v1/node-names`. */
export const operatorRoutes: readonly Route<ClusterContext>[] = [
  createOperator,
  listOperators,
  extendOperator,
  updateOperator,
  deleteOperator,
  getAccess,
  login,
  listNodeNames,
];

function idIn(found: Found, nameOrId: string): Id {
  const { operators } = found.view.state;
  const named = operators.values().find(({ name }) => name === nameOrId);
  return (named ?? found.byId("operator", operators, nameOrId)).id;
}

function viewOf(operator: Operator, now: Moment): OperatorView {
  const { id, name, role, limits, spkiHash, revision } = operator;
  const hasExpired = operatorRemainingMs(operator, now) <= 0;
  const living = spkiHash === null ? "invited" : "active";
  return {
    id,
    name,
    role,
    ...(limits && { limits }),
    state: hasExpired ? "expired" : living,
    ...(hasExpired && spkiHash === null && { neverLoggedIn: true }),
    ...lifetimeView(operator, now),
    revision,
  };
}
