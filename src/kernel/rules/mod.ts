/**
 * Enforces the rules between the workloads of a network, and counts their connections. `rules_part.ts` says where to read on.
 *
 * Contract:
 * - A network's rules change in one transaction.
 * - If the kernel refuses rules that deny, the ports of that network go down.
 *
 * ```ts
 * import type { RulesPart } from "./mod.ts";
 *
 * const refused = (rules: RulesPart, networkId: string) => rules.readCounts(networkId)?.refusedCount;
 * ```
 *
 * @module
 */
export { kindsSet, listKinds, readElements, surplusOf } from "./counts.ts";
export { TCP_TRACKING } from "./forms.ts";
export { Numbers } from "./numbers.ts";
export { RulesPart } from "./rules_part.ts";
export { serviceFieldsOf, type ServiceMap, servicesOf } from "./services.ts";
export { IS_FIRST } from "./table.ts";
