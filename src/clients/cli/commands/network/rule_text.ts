import { formatRule, formatRulePorts } from "../../../../protocol/mod.ts";
import type { RuleChangeView, RulesView, RuleView } from "../../../../protocol/schema/mod.ts";
import { formatLabels, formatTable } from "../../table.ts";

/** A table of rules, in the order of their file. With `connections`, it has a column for what each has let through. */
export function formatRules(
  rules: readonly RuleView[],
  connections?: Readonly<Record<string, number>>,
): string {
  const ordered = rules.map((rule) => ({ rule, text: formatRule(rule) }))
    .sort((one, other) => one.text < other.text ? -1 : 1);
  return formatTable(
    ["ID", "FROM", "TO", "PORTS", "ON HOSTS", ...(connections ? ["CONNECTIONS"] : [])],
    ordered.map(({ rule }) => [
      rule.id,
      rule.from,
      rule.to,
      formatRulePorts(rule),
      formatHosts(rule),
      ...(connections ? [`${connections[rule.id] ?? 0}`] : []),
    ]),
  );
}

/** The lines of the file that come and go, as a diff has them. */
export function formatChange(before: RulesView, change: RuleChangeView): string {
  const known = new Map([...before.items, ...change.items].map((rule) => [rule.id, rule]));
  const linesOf = (sign: string, ids: readonly string[]) =>
    ids.map((id) => {
      const rule = known.get(id);
      return `${sign} ${rule === undefined ? `the rule ${id}` : `allow ${formatRule(rule)}`}\n`;
    }).sort();
  const defaults = before.defaultAction === change.defaultAction
    ? []
    : [`- default ${before.defaultAction}\n+ default ${change.defaultAction}\n`];
  const lines = [...defaults, ...linesOf("-", change.removed), ...linesOf("+", change.added)];
  return lines.join("") || "No change.\n";
}

function formatHosts({ nodes, nodeLabels }: RuleView): string {
  const labelled = Object.keys(nodeLabels).length === 0 ? [] : [formatLabels(nodeLabels)];
  return [...(nodes.length === 0 ? [] : [nodes.join(",")]), ...labelled].join(" or ") || "all";
}
