/** The options of `agent operator add` and `update` that confine an operator to some networks. */
import type { OperatorLimits } from "../../../../model/mod.ts";
import {
  DEFAULT_OPERATOR_QUOTAS,
  isWithinLimits,
  MAX_OPERATOR_QUOTA,
  NETWORK_PATTERN,
  NETWORK_PATTERN_RULE,
} from "../../../../protocol/mod.ts";
import type {
  NetworkView,
  OperatorPatch,
  OperatorRequest,
} from "../../../../protocol/schema/mod.ts";
import { map, option, repeatedOption, type Results } from "../../command.ts";
import { CommandError } from "../../errors.ts";
import { EXIT_CODES } from "../../exit.ts";
import { integer, labelOptions, text } from "../../options.ts";

/** Maximum number of existing networks that the note names. */
const MAX_NAMED = 10;

const quota = integer("N", 0, MAX_OPERATOR_QUOTA);
const defaults = DEFAULT_OPERATOR_QUOTAS;

const patternsOption = (description: string) =>
  map(
    repeatedOption("--networks", text("PATTERN"), description),
    (lists) => lists.flatMap((list) => list.split(",")).map((pattern) => pattern.trim()),
  );

/** The options of `add`. */
export const limitParameters = {
  networks: patternsOption(
    "Limit access to networks with this name, or with a prefix such as 'pr-*'. " +
      "Separate several patterns with commas (default: the whole cluster).",
  ),
  nodeLabels: labelOptions(
    "--allow-label",
    "With --networks, allow only hosts that have this label (default: all hosts outside spokes).",
  ),
  maxNetworks: option(
    "--max-networks",
    quota,
    `With --networks, the maximum number of networks (default: ${defaults.maxNetworks}).`,
  ),
  maxRules: option(
    "--max-rules",
    quota,
    `With --networks, the maximum total number of rules (default: ${defaults.maxRules}).`,
  ),
  maxEndpoints: option(
    "--max-endpoints",
    quota,
    "With --networks, the maximum total number of endpoints and services " +
      `(default: ${defaults.maxEndpoints}).`,
  ),
};

/** The options of `update`. */
export const limitChangeParameters = {
  networks: patternsOption("Replace the network names and prefixes, separated by commas."),
  nodeLabels: labelOptions("--allow-label", "Replace the labels that its hosts must have."),
  maxNetworks: option("--max-networks", quota, "Maximum number of networks."),
  maxRules: option("--max-rules", quota, "Maximum total number of rules."),
  maxEndpoints: option("--max-endpoints", quota, "Maximum total number of endpoints and services."),
};

/** @throws {CommandError} if the options change nothing, or a pattern is invalid */
export function limitChangesFrom(
  { networks, nodeLabels, ...quotas }: Results<typeof limitChangeParameters>,
): OperatorPatch["limits"] {
  requireValidPatterns(networks);
  const changes = {
    ...quotas,
    ...(networks.length > 0 && { networks }),
    ...(Object.keys(nodeLabels).length > 0 && { nodeLabels }),
  };
  if (Object.values(changes).some((value) => value !== undefined)) return changes;
  throw new CommandError(
    EXIT_CODES.usage,
    "Specify --networks, --allow-label, --max-networks, --max-rules or --max-endpoints",
  );
}

/** @throws {CommandError} if the options look like a limit, but would add an operator without one */
export function limitsFrom(
  { networks, nodeLabels, ...quotas }: Results<typeof limitParameters>,
): OperatorRequest["limits"] {
  if (networks.length === 0) {
    if (
      [...Object.values(nodeLabels), ...Object.values(quotas)].every((one) => one === undefined)
    ) {
      return undefined;
    }
    throw new CommandError(
      EXIT_CODES.usage,
      "--allow-label, --max-networks, --max-rules and --max-endpoints require --networks",
    );
  }
  requireValidPatterns(networks);
  return {
    networks,
    nodeLabels,
    maxNetworks: quotas.maxNetworks ?? defaults.maxNetworks,
    maxRules: quotas.maxRules ?? defaults.maxRules,
    maxEndpoints: quotas.maxEndpoints ?? defaults.maxEndpoints,
  };
}

function requireValidPatterns(patterns: readonly string[]): void {
  const invalid = patterns.find((pattern) => !NETWORK_PATTERN.test(pattern));
  if (invalid === undefined) return;
  throw new CommandError(
    EXIT_CODES.usage,
    `Invalid value ${JSON.stringify(invalid)} for --networks. ${NETWORK_PATTERN_RULE}`,
  );
}

/** Names the existing networks that match, because a short prefix can cover more than was meant. */
export function describeLimits(
  operator: string,
  limits: OperatorLimits,
  networks: readonly NetworkView[],
): string {
  const names = networks.map(({ name }) => name).filter((name) => isWithinLimits(limits, name));
  const more = names.length > MAX_NAMED ? `, and ${names.length - MAX_NAMED} more` : "";
  const sentence = `${operator} is limited to ${limits.networks.join(", ")}.`;
  return names.length === 0
    ? sentence
    : `${sentence} That includes these existing networks: ${
      names.sort().slice(0, MAX_NAMED).join(", ")
    }${more}.`;
}
