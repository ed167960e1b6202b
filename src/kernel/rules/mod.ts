/**
 * Enforces the rules between a network's workloads, and counts their connections. Start with `rules_part.ts`.
 *
 * Guarantees:
 * - A network's rules change in a single transaction.
 * - If the kernel rejects rules that deny traffic, that network's ports are set down.
 *
 * ```ts
 * import type { RulesPart } from "./mod.ts";
 *
 * const refused = (rules: RulesPart, networkId: string) => rules.readCounts(networkId)?.refusedCount;
 * ```
 *
 * @module
 */
export { kindsSet, listKinds, readElements, REFUSED_KINDS, surplusOf } from "./counts.ts";
export {
  BRIDGE_NETFILTER,
  FAMILIES,
  type TableForm,
  TCP_TRACKING,
  wrongSettings,
} from "./forms.ts";
export { formatFullness, readFullness } from "./fullness.ts";
export { Numbers } from "./numbers.ts";
export { RulesPart } from "./rules_part.ts";
export { serviceFieldsOf, type ServiceMap, servicesOf } from "./services.ts";
export { IS_FIRST, IS_PICKED_UP, IS_REOPENING, MARK_PICKED_UP, RULES_TABLE } from "./table.ts";
