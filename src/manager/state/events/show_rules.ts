import type { Id } from "../../../base/mod.ts";
import type { CommandBodies } from "../../../model/mod.ts";
import { borderActionsOf, formatRule, spellRule } from "../../../protocol/mod.ts";
import { identified } from "../rules/rules.ts";
import type { Tables } from "../tables.ts";

/** Rules are shown as fields of their network, and only those that the command may change. */
export function showRules(tables: Tables, body: CommandBodies["rules.change"]) {
  const network = tables.networks.get(body.networkId);
  if (network === undefined) return undefined;
  const { id, name, defaultAction = "allow" } = network;
  const named = body.removesOthers === true
    ? null
    : new Set([...body.remove, ...body.add.map((rule) => identified(rule).id)]);
  const hostnameOf = (nodeId: Id) => tables.nodes.get(nodeId)?.facts.hostname ?? nodeId;
  const rules = tables.rules.of(id).filter((rule) => named?.has(rule.id) ?? true)
    .map((rule) => [`rules.${rule.id}`, formatRule(spellRule(rule, hostnameOf))]);
  return {
    kind: "network",
    id,
    name,
    fields: { defaultAction, ...borderActionsOf(network), ...Object.fromEntries(rules) },
  };
}
