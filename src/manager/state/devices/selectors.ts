/**
 * Rules store `device:alice` as a name, so that a specification can come before its devices. Hosts receive it as a
 * subnet, which every release enforces.
 */
import type { Id } from "../../../base/mod.ts";
import type { Rule, RuleTerms } from "../../../model/mod.ts";
import { deviceSelectorOf } from "../../../protocol/mod.ts";
import type { Tables } from "../tables.ts";

/** Projections cache their pieces by the identity of the list. */
const resolved = new WeakMap<readonly Rule[], readonly Rule[]>();

/** Whether a rule is for devices. They can only be its source. */
export function namesDevices({ from }: RuleTerms): boolean {
  return deviceSelectorOf(from) !== null;
}

/** A network's rules with each selector replaced by its prefix. A rule whose selector matches nothing is left out. */
export function resolvedRules(tables: Tables, networkId: Id): readonly Rule[] {
  const resolve = (rule: Rule): Rule[] => {
    const selector = deviceSelectorOf(rule.from);
    if (selector === null) return [rule];
    const prefix = tables.devices.get(networkId)?.prefixOf(selector);
    return prefix === undefined ? [] : [{ ...rule, from: { kind: "subnet", prefix } }];
  };
  return resolved.getOrInsertComputed(
    tables.rules.of(networkId),
    (rules) => rules.some(namesDevices) ? rules.flatMap(resolve) : rules,
  );
}

/**
 * Must follow every change to what a selector matches. Returns the nodes whose projection may change.
 *
 * @param action what happens to the rules that use these selectors
 */
export function updateSelectors(
  tables: Tables,
  networkId: Id,
  selectors: readonly string[],
  action: "resolve" | "delete",
): Id[] {
  const changed = new Set<string | null>(selectors);
  const rules = tables.rules.of(networkId);
  const others = rules.filter(({ from }) => !changed.has(deviceSelectorOf(from)));
  if (others.length === rules.length) return [];
  tables.putRules(networkId, action === "delete" ? others : [...rules]);
  return [...tables.networkIndex(networkId).nodes.keys()];
}
