import { formatRefused, listed } from "../../health/mod.ts";
import { formatRule, formatTraceCommand, restrictionsOf } from "../../protocol/mod.ts";
import type {
  NetworkView,
  RefusedView,
  RuleCountsView,
  RulesView,
} from "../../protocol/schema/mod.ts";
import type { CardRules, CountRow } from "./summary.ts";
import { clipped, counted, excerptOf, formatCount } from "./words.ts";

/** Maximum number of rules, and of refused kinds, on a card among others and on the only card. */
const MAX_ROWS = { among: 3, alone: 20 };

/** The rules of a network that is not open, and what they have counted. */
export interface SeenRules {
  readonly rules: RulesView;
  readonly counts: RuleCountsView;
}

/** The busiest rules first. Without `seen`, the card says where to look. */
export function cardRules(
  network: NetworkView,
  seen: SeenRules | undefined,
  cardCount: number,
): CardRules {
  const { name } = network;
  const isCounting = !restrictionsOf(network).includes("deny");
  const hasPassed = ({ direction }: RefusedView) =>
    network[direction ?? "defaultAction"] === "count";
  const limit = MAX_ROWS[cardCount === 1 ? "alone" : "among"];
  const { allowed = {}, refused = [], uncountedNodes = [] } = seen?.counts ?? {};
  const rules = (seen?.rules.items ?? [])
    .map((rule) => ({ text: formatRule(rule), count: allowed[rule.id] ?? 0 }))
    .sort((one, other) => other.count - one.count || (one.text < other.text ? -1 : 1));
  const hint = `\`agent rule ls ${name}\``;
  const lacking = uncountedNodes.length === 0
    ? ""
    : `Counts from ${listed(uncountedNodes)} are missing.`;
  return {
    allowed: excerptOf(rules, limit, ({ text, count }) => (
      { text: clipped(text), count: counted(count, "connection") }
    )),
    refusedTitle: isCounting ? "Would be refused" : "Refused",
    refused: excerptOf(refused, limit, (kind) => ({
      text: formatRefused(kind) + (!isCounting && hasPassed(kind) ? " (only counted)" : ""),
      count: kind.count === 1 ? "once" : `${formatCount(kind.count)} times`,
      ...(kind.command === null ? { advice: kind.advice ?? "" } : { command: kind.command }),
      ...traceOf(kind, name),
    })),
    note: seen === undefined ? `${hint} shows its rules.` : lacking,
    hint: `${hint} lists them.`,
  };
}

/** The source has its network's name, because the two may share a second one. No probe has other protocols, or the port 0. */
function traceOf(kind: RefusedView, network: string): Pick<CountRow, "trace"> {
  const { from, to, protocol, port } = kind;
  if (kind.direction !== undefined) return {};
  if (protocol !== "icmp" && !(["tcp", "udp"].includes(protocol) && port)) return {};
  const isAddress = /^[0-9.]+$|:.*:/.test(from);
  return { trace: formatTraceCommand(isAddress ? from : `${from}.${network}`, to, kind) };
}
