/**
 * The rules of `agent connections` that hosts and the leader share: which connections a query selects, and how they add up to
 * rows. Pure. Only a cluster that logs connections loads this folder.
 *
 * ```ts
 * import type { ConnectionKind } from "../../model/mod.ts";
 * import { compileFilter, rowOf, RowTotals } from "./mod.ts";
 *
 * function toDatabase(kinds: readonly ConnectionKind[]) {
 *   const [selects, totals] = [compileFilter({ to: "db", port: "5432" }, "shop"), new RowTotals()];
 *   for (const kind of kinds.filter(selects)) totals.add(rowOf(kind, { connections: 1 }));
 *   return totals.largest(100);
 * }
 * ```
 *
 * @module
 */
export { compileFilter, FilterError } from "./filter.ts";
export { mergeGaps } from "./gaps.ts";
export { rowOf, RowTotals } from "./rows.ts";
