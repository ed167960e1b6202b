import { type Id, present } from "../../../base/mod.ts";
import type { CommandBodies, PortRange, RuleEnd, RuleTerms } from "../../../model/mod.ts";
import { ApiProblem, MAX_RULES_BODY_BYTES, type Route } from "../../../protocol/http/mod.ts";
import { borderActionsOf, type NamedEnd, parseRuleEnd } from "../../../protocol/mod.ts";
import type { RuleChangeView, RuleReplacement, RuleRequest } from "../../../protocol/schema/mod.ts";
import { noQuery, nothing } from "../../../protocol/schema/parts.ts";
import {
  ruleAddition,
  ruleChangeQuery,
  ruleChangeView,
  ruleCountsView,
  ruleQuery,
  ruleReplacement,
  rulesView,
} from "../../../protocol/schema/rule.ts";
import { canonicalTerms, valueOf } from "../../state/mod.ts";
import {
  type ClusterCall,
  type ClusterContext,
  clusterRoute,
  doneOf,
  type FieldNames,
  Found,
  submit,
} from "../cluster_context.ts";
import { assertWithinLimits } from "../limited_operators.ts";
import { GivenNames } from "./given_names.ts";
import { viewOfCounts } from "./refused_connections.ts";
import { RuleSubjects } from "./rule_subjects.ts";

const IN_PATH = { in: "path", field: "network" } as const;

const CHANGE = {
  path: "/v1/networks/{network}/rules",
  access: "operator",
  scope: "networks",
  status: 200,
  bodyLimitBytes: MAX_RULES_BODY_BYTES,
  conditional: "if-match",
  problems: ["not-found", "revision-mismatch", "rules-exhausted", "quota-exceeded"],
  query: ruleChangeQuery,
  reply: ruleChangeView,
} as const;

const addRules = clusterRoute({
  ...CHANGE,
  method: "POST",
  operationId: "addRules",
  summary:
    "Allow connections within, into or out of a network; succeeds if the rule already exists",
  body: ruleAddition,
  handle: async (call) => ({ body: await change(call, {}) }),
});

const replaceRules = clusterRoute({
  ...CHANGE,
  method: "PUT",
  operationId: "replaceRules",
  summary: "Replace a network's rules and default action atomically",
  body: ruleReplacement,
  handle: async (call) => {
    const { items, rules = items, ...actions } = call.body;
    if (rules === undefined || (items !== undefined && rules !== items)) {
      const detail = rules === undefined
        ? '"rules" is missing'
        : 'Specify only one of "rules" and "items"';
      throw new ApiProblem("invalid-value", detail, { field: "/rules" });
    }
    const asked = { ...call, body: { rules, ...actions } };
    return { body: await change(asked, { removesOthers: true }, items && "/items") };
  },
});

const listRules = clusterRoute({
  method: "GET",
  path: "/v1/networks/{network}/rules",
  operationId: "listRules",
  summary: "List a network's rules",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: rulesView,
  isTagged: true,
  handle: async (call) => {
    const view = await call.context.control.leader().read();
    const found = new Found(view, call);
    const network = found.must(found.network(call.param, IN_PATH).object);
    const rules = view.state.rules(network.id);
    const subjects = new RuleSubjects(view.state, network.id, rules);
    const items = rules.map((rule) => subjects.viewOf(rule));
    return {
      body: { defaultAction: network.defaultAction ?? "allow", ...borderActionsOf(network), items },
      revision: view.state.tagOf(network, "rules"),
    };
  },
});

const countRules = clusterRoute({
  method: "GET",
  path: "/v1/networks/{network}/rules/counts",
  operationId: "countRules",
  summary: "Count the connections that each rule allowed, and those that no rule allows; queries " +
    "the hosts on every request",
  access: "operator",
  scope: "networks",
  status: 200,
  problems: ["not-found"],
  body: nothing,
  query: noQuery,
  reply: ruleCountsView,
  handle: async (call) => {
    const leader = call.context.control.leader();
    const find = async (text: string) => {
      const found = new Found(await leader.read(), call);
      return { state: found.view.state, network: found.must(found.network(text, IN_PATH).object) };
    };
    const { id } = (await find(call.param)).network;
    const counts = await leader.countRules(id);
    const { state, network } = await find(id);
    return { body: viewOfCounts(state, network, counts) };
  },
});

const deleteRule = clusterRoute({
  method: "DELETE",
  path: "/v1/networks/{network}/rules",
  operationId: "deleteRule",
  summary: "Delete a rule, and close the connections that no other rule allows",
  access: "operator",
  scope: "networks",
  status: 204,
  conditional: "if-match",
  problems: ["not-found", "revision-mismatch"],
  body: nothing,
  query: ruleQuery,
  reply: nothing,
  handle: async (call) => {
    const found = new Found(await call.context.control.leader().read(), call);
    const { id } = found.network(call.param, IN_PATH);
    await submit(call, {
      kind: "rules.change",
      body: { networkId: id, add: [], remove: [call.query.id], ...found.tagAsked() },
    }, { found, fieldOf: () => null });
    return { body: undefined };
  },
});

/** `/v1/networks/{network}/rules`. */
export const ruleRoutes: readonly Route<ClusterContext>[] = [
  addRules,
  replaceRules,
  listRules,
  countRules,
  deleteRule,
];

async function change(
  call: ClusterCall<RuleReplacement, { readonly dryRun?: string | undefined }>,
  others: Pick<CommandBodies["rules.change"], "removesOthers">,
  list: string = "/rules",
): Promise<RuleChangeView> {
  const view = await call.context.control.leader().read();
  const found = new Found(view, call);
  const { id: networkId, object } = found.network(call.param, IN_PATH);
  const names = new GivenNames(view.state, object);
  const { rules, defaultAction } = call.body;
  const add = rules.map((rule, at) => names.inRule(termsOf(rule, found, `${list}/${at}`)));
  const body = {
    networkId,
    add,
    remove: [],
    ...others,
    ...found.tagAsked(),
    ...(defaultAction && { defaultAction }),
    ...borderActionsOf(call.body),
  };
  const fieldOf: FieldNames = (field) =>
    field === "/networkId" ? null : field.replace(/^\/add/, list).replace(/\/trusted.*/, "/nodes");
  assertWithinLimits(call, { kind: "rules.change", body }, fieldOf);
  const done = call.query.dryRun === "true"
    ? doneOf(view.state.tryRuleChange(body), { found, fieldOf })
    : await submit(call, { kind: "rules.change", body }, { found, fieldOf });
  const kept = others.removesOthers ? [] : view.state.rules(networkId);
  const subjects = new RuleSubjects(view.state, networkId, [...kept, ...add.map(canonicalTerms)]);
  const { ids, ...changed } = valueOf("rules.change", done);
  // A repeated request may name a host that has gone since. Its rule still gets the id of the first answer.
  const items = add.map((terms, at) =>
    subjects.viewOf({ ...canonicalTerms(terms), id: present(ids[at], "The id of a rule") })
  );
  return { ...changed, items };
}

/** A rule as the state takes it. @param at points to it in the request */
export function termsOf(rule: RuleRequest, found: Found, at: string): RuleTerms {
  const { ports = [], nodes = [], nodeLabels } = rule;
  const nodeIdOf = (text: string, field: string): Id => found.node(text, { field }).id;
  const endOf = (side: "from" | "to"): RuleEnd => {
    const field = `${at}/${side}`;
    const end = namedEnd(rule[side], field);
    return end.kind === "host" ? { kind: "host", nodeId: nodeIdOf(end.node, field) } : end;
  };
  const ids = nodes.map((node) => nodeIdOf(node, `${at}/nodes`));
  // An empty choice is refused by the state. It must not pass for all hosts, unless it is the form that answers have.
  const isLimited = (rule.nodes === undefined) !== (nodeLabels === undefined) ||
    ids.length + Object.keys(nodeLabels ?? {}).length > 0;
  return {
    from: endOf("from"),
    to: endOf("to"),
    protocol: rule.protocol ?? (ports.length > 0 ? "tcp" : "any"),
    ports: ports.map(portRangeOf),
    ...(isLimited && { trusted: { ids, labels: nodeLabels ?? {} } }),
  };
}

function portRangeOf(ports: number | string | PortRange): PortRange {
  if (typeof ports === "object") return ports;
  const [first = 0, last = first] = `${ports}`.split("-").map(Number);
  return { first, last };
}

function namedEnd(text: string, field: string): NamedEnd {
  try {
    return parseRuleEnd(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new ApiProblem("invalid-value", error.message, { field });
  }
}
