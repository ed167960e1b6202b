import {
  canonicalJson,
  encodeBase32,
  encodeUtf8,
  type Id,
  type Json,
  sha256,
} from "../../../base/mod.ts";
import type { CommandBodies, Network, Rule, RuleEnd, RuleTerms } from "../../../model/mod.ts";
import {
  borderActionsOf,
  MAX_RULES,
  optionChangesOf,
  optionsOf,
  restrictionsOf,
} from "../../../protocol/mod.ts";
import type { Decide } from "../decision.ts";
import { updateNetwork } from "../networks/networks.ts";
import type { CommandValues } from "../outcome.ts";
import { reject, rejectValue } from "../rejected.ts";
import type { Tables } from "../tables.ts";
import { requireWithinBytes } from "./checks.ts";
import { nodesNamedBy } from "./rule_table.ts";

type Change = CommandBodies["rules.change"];

export const changeRules: Decide<"rules.change"> = (tables, body) => {
  const { rules, value, update } = planRules(tables, body);
  const areSame = value.added.length + value.removed.length === 0;
  if (areSame && "value" in update) return { value };
  return {
    commit: (revision) => {
      if (!areSame) tables.putRules(body.networkId, rules);
      const { touched } = "commit" in update ? update.commit(revision) : { touched: null };
      const nodes = [...touched?.nodes ?? [], ...enforcersOf(tables, body.networkId)];
      return { value, touched: { ...touched, nodes } };
    },
  };
};

/** Checks a change, and says what it would do. @throws {Rejected} */
export function planRules(tables: Tables, body: Change) {
  const { networkId, defaultAction } = body;
  const actions = optionChangesOf(body);
  const network = tables.networks.get(networkId);
  if (network === undefined) {
    reject("not-found", `There is no network ${networkId}`, { field: "/networkId" });
  }
  if (network.kubernetes !== undefined && body.add.length > 0) {
    rejectValue("", `${network.name} is a pod network, which does not support rules`);
  }
  body.add.forEach((rule, at) => requireMembers(tables, rule, `/add/${at}`));
  const before = new Map(tables.rules.of(networkId).map((rule) => [rule.id, rule]));
  const missing = body.remove.find((id) => !before.has(id));
  if (missing !== undefined) {
    reject(
      "not-found",
      `The network ${network.name} has no rule ${missing}. See \`agent rule ls ${network.name}\``,
    );
  }
  const wanted = body.add.map(identified);
  const unwanted = new Set(body.removesOthers === true ? before.keys() : body.remove);
  const rules = ordered([...before.values().filter(({ id }) => !unwanted.has(id)), ...wanted]);
  const after = new Set(rules.map(({ id }) => id));
  const value: CommandValues["rules.change"] = {
    ids: wanted.map(({ id }) => id),
    added: [...after].filter((id) => !before.has(id)),
    removed: [...before.keys()].filter((id) => !after.has(id)),
    defaultAction: defaultAction ?? network.defaultAction ?? "allow",
    ...borderActionsOf(optionsOf({ ...network, ...actions })),
  };
  if (value.added.length > 0) requireRoom(tables, network, rules);
  const update = Object.keys(actions).length === 0
    ? { value: network }
    : updateNetwork(tables, { id: networkId, ...actions });
  return { rules, value, update };
}

/** The same terms have the same id. */
export function identified({ from, to, protocol, ports, trusted }: RuleTerms): Rule {
  const terms = { from, to, protocol, ports, ...(trusted !== undefined && { trusted }) };
  return { id: shortDigest(terms), ...terms };
}

/** 60 bits. Only operators choose what is digested. */
export function shortDigest(value: object): string {
  return encodeBase32(sha256(encodeUtf8(canonicalJson(value as Json)))).slice(0, 12);
}

/**
 * Takes a node that is no longer a member out of all rules, and returns the nodes whose projection shows that. A rule
 * never allows more afterwards: it goes with a host that is one of its ends, and with the last host that it trusts.
 */
export function removeFromRules(tables: Tables, nodeId: Id): Id[] {
  return rewriteRules(tables, nodeId, (rule) => without(rule, nodeId));
}

/** Lets all rules name a different node, which changes their ids. Returns the nodes whose projection shows that. */
export function replaceInRules(tables: Tables, before: Id, after: Id): Id[] {
  const passed = (id: Id): Id => id === before ? after : id;
  const endOf = (end: RuleEnd): RuleEnd =>
    end.kind === "host" ? { ...end, nodeId: passed(end.nodeId) } : end;
  return rewriteRules(tables, before, ({ from, to, trusted, ...rest }) => [identified({
    ...rest,
    from: endOf(from),
    to: endOf(to),
    ...(trusted && { trusted: { ...trusted, ids: trusted.ids.map(passed).sort() } }),
  })]);
}

/** Rewrites the rules of each network that has a rule with this node. */
function rewriteRules(tables: Tables, nodeId: Id, rewrite: (rule: Rule) => Rule[]): Id[] {
  if (tables.rules.countNaming(nodeId) === 0) return [];
  return tables.rules.all().flatMap(({ networkId, rules }) => {
    if (!rules.some((rule) => nodesNamedBy(rule).includes(nodeId))) return [];
    tables.putRules(networkId, ordered(rules.flatMap(rewrite)));
    return enforcersOf(tables, networkId);
  });
}

/** The nodes whose projection may change with the labels of this node. */
export function nodesTrustingLabels(tables: Tables, nodeId: Id): Id[] {
  const hasLabels = ({ trusted }: Rule) => Object.keys(trusted?.labels ?? {}).length > 0;
  return [...tables.nodeIndex(nodeId).networks.keys()]
    .filter((networkId) => tables.rules.of(networkId).some(hasLabels))
    .flatMap((networkId) => enforcersOf(tables, networkId));
}

/** The nodes that get the rules of a network. Those of an open one are only kept. */
function enforcersOf(tables: Tables, networkId: Id): Id[] {
  const isOpen = restrictionsOf(tables.networks.get(networkId) ?? {}).length === 0;
  return isOpen ? [] : [...tables.networkIndex(networkId).nodes.keys()];
}

function without(rule: Rule, nodeId: Id): Rule[] {
  const { from, to, trusted } = rule;
  if ([from, to].some((end) => end.kind === "host" && end.nodeId === nodeId)) return [];
  if (trusted === undefined || !trusted.ids.includes(nodeId)) return [rule];
  const ids = trusted.ids.filter((id) => id !== nodeId);
  if (ids.length + Object.keys(trusted.labels).length === 0) return [];
  return [identified({ ...rule, trusted: { ...trusted, ids } })];
}

/** By id, and each once. */
export function ordered(rules: readonly Rule[]): Rule[] {
  return [...new Map(rules.map((rule) => [rule.id, rule])).values()]
    .sort((one, other) => one.id < other.id ? -1 : 1);
}

function requireMembers(tables: Tables, rule: RuleTerms, field: string): void {
  const stranger = nodesNamedBy(rule).find((nodeId) => !tables.nodes.has(nodeId));
  if (stranger !== undefined) reject("not-found", `There is no node ${stranger}`, { field });
}

function requireRoom(tables: Tables, { id }: Network, rules: readonly Rule[]): void {
  const remedy = "Give workloads that need the same access a shared alias, and use it in the rules";
  if (rules.length > MAX_RULES.network) {
    reject("rules-exhausted", `A network can have at most ${MAX_RULES.network} rules. ${remedy}`);
  }
  if (tables.rules.size - tables.rules.of(id).length + rules.length > MAX_RULES.cluster) {
    reject("rules-exhausted", `A cluster can have at most ${MAX_RULES.cluster} rules. ${remedy}`);
  }
  const wide = rules.flatMap(({ ports }) => ports).filter(({ first, last }) => first < last);
  if (wide.length > MAX_RULES.wideRanges) {
    reject(
      "rules-exhausted",
      `A network's rules can have at most ${MAX_RULES.wideRanges} port ranges. ${remedy}`,
    );
  }
  const trusts = rules.flatMap(({ trusted }) => trusted ? [canonicalJson({ ...trusted })] : []);
  if (new Set(trusts).size > MAX_RULES.trusts) {
    reject(
      "rules-exhausted",
      `A network's rules can have at most ${MAX_RULES.trusts} different sets of trusted hosts. Use labels`,
    );
  }
  requireWithinBytes(rules);
}
