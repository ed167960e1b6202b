import { formatRule, formatRulePorts, restrictionsOf } from "../../../../protocol/mod.ts";
import type {
  RefusedView,
  RuleChangeView,
  RuleCountsView,
  RulesView,
  RuleView,
} from "../../../../protocol/schema/mod.ts";
import { formatLabels, formatTable } from "../../table.ts";
import { ACTION_WORDS } from "./rule_file.ts";

/** Maximum number of hosts whose time of counting is printed. */
const MAX_HOSTS = 8;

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

/** The rules with their counts, and below them the connections that none allows. */
export function formatListing(view: RulesView, counts: RuleCountsView): string {
  const [{ items }, restrictions] = [view, restrictionsOf(view)];
  if (restrictions.length === 0) return formatRules(items);
  const { allowed, refused, refusedCount } = counts;
  const unlisted = refused.reduce((rest, { count }) => rest - count, refusedCount);
  const rules = formatRules(items, allowed);
  const isCounting = !restrictions.includes("deny");
  if (refused.length === 0 && unlisted <= 0) {
    return `${rules}\n${
      isCounting ? "Nothing would be refused. The network is still open." : "Nothing was refused."
    }\n`;
  }
  const headingOf = ({ direction }: Pick<RefusedView, "direction">) =>
    view[direction ?? "defaultAction"] === "count"
      ? `These connections were allowed, but \`--${
        direction ?? "default"
      } deny\` would refuse them:`
      : "Refused:";
  const tableOf = (kinds: readonly RefusedView[]) =>
    formatTable(
      ["FROM", "TO", "PORT", "TRIES", "TO ALLOW IT"],
      kinds.map((kind) => [
        kind.from,
        kind.to,
        formatRefusedPort(kind),
        `${kind.count}`,
        kind.command ?? `(${kind.advice})`,
      ]),
    );
  const more = unlisted > 0
    ? `Other attempts, including those by removed workloads: ${unlisted}\n`
    : "";
  const tables = [...Map.groupBy(refused, headingOf)].map(([heading, kinds]) =>
    `${heading}\n${tableOf(kinds)}`
  );
  return `${rules}\n${tables.join("\n")}${more}`;
}

/** The hosts that have counted for the shortest time come first. */
export function formatCountedSince(hosts: NonNullable<RuleCountsView["countedSince"]>): string {
  const shown = hosts.slice(0, MAX_HOSTS).map(({ node, since }) =>
    `${node} since ${
      since === null ? "boot or later" : `${since.slice(0, 16).replace("T", " ")} UTC`
    }`
  );
  const more = hosts.length > MAX_HOSTS
    ? `. Use --json to see ${hosts.length - MAX_HOSTS} more hosts`
    : "";
  return `Counted by ${shown.join(", ")}${more}. A reboot resets a host's counts.`;
}

/** The lines of the file that come and go, as a diff has them. */
export function formatChange(before: RulesView, change: RuleChangeView): string {
  const known = new Map([...before.items, ...change.items].map((rule) => [rule.id, rule]));
  const linesOf = (sign: string, ids: readonly string[]) =>
    ids.map((id) => {
      const rule = known.get(id);
      return `${sign} ${rule === undefined ? `the rule ${id}` : `allow ${formatRule(rule)}`}\n`;
    }).sort();
  const defaults = ACTION_WORDS.filter(([, name]) => before[name] !== change[name]).map((
    [word, name],
  ) => `- ${word} ${before[name] ?? "allow"}\n+ ${word} ${change[name] ?? "allow"}\n`);
  const lines = [...defaults, ...linesOf("-", change.removed), ...linesOf("+", change.added)];
  return lines.join("") || "No change.\n";
}

function formatHosts({ nodes, nodeLabels }: RuleView): string {
  const labelled = Object.keys(nodeLabels).length === 0 ? [] : [formatLabels(nodeLabels)];
  return [...(nodes.length === 0 ? [] : [nodes.join(",")]), ...labelled].join(" or ") || "all";
}

function formatRefusedPort({ protocol, port, lastPort }: RefusedView): string {
  if (port !== null) {
    return formatRulePorts({ protocol, ports: [{ first: port, last: lastPort ?? port }] });
  }
  return /^[0-9]/.test(protocol) ? `protocol ${protocol}` : protocol;
}
