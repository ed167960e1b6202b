/** The patterns and defaults of an operator that is limited to some networks. */
import type { OperatorLimits } from "../model/mod.ts";

/** A network name, or the beginning of one followed by `*`. */
export const NETWORK_PATTERN = /^[a-z0-9](?:[a-z0-9_-]{0,61}[a-z0-9]|[a-z0-9_-]{0,62}\*)?$/;

/** The refusal of any other text. */
export const NETWORK_PATTERN_RULE =
  "Specify a network name, or a prefix followed by *, such as pr-*";

/** Maximum number of patterns of one operator. */
export const MAX_NETWORK_PATTERNS = 32;

/** Maximum value of each quota. */
export const MAX_OPERATOR_QUOTA = 1_000_000;

/** The quotas of a limited operator that was added without any. */
export const DEFAULT_OPERATOR_QUOTAS: Omit<OperatorLimits, "networks" | "nodeLabels"> = {
  maxNetworks: 100,
  maxRules: 5000,
  maxEndpoints: 5000,
};

/** Whether a name matches one of an operator's patterns. Without limits, every name does. */
export function isWithinLimits(
  limits: Pick<OperatorLimits, "networks"> | undefined,
  name: string,
): boolean {
  return limits?.networks.some((pattern) =>
    pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern
  ) ?? true;
}

/** The patterns for the names that match both lists. The result keeps the order of the first. */
export function commonPatterns(first: readonly string[], second: readonly string[]): string[] {
  const isCoveredBy = (patterns: readonly string[], pattern: string): boolean =>
    isWithinLimits({ networks: patterns }, pattern);
  const common = first.flatMap((one) =>
    isCoveredBy(second, one) ? [one] : second.filter((other) => isCoveredBy([one], other))
  );
  return [...new Set(common)].slice(0, MAX_NETWORK_PATTERNS);
}

/** The message for something that a limited operator may not do. @param action such as `choose a subnet` */
export function formatLimitRefusal({ networks }: OperatorLimits, action: string): string {
  return `An operator that is limited to ${networks.join(", ")} is not allowed to ${action}. ` +
    "This requires an operator without limits, or root on a manager";
}
