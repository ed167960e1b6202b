import type { Id } from "../../base/mod.ts";

/** Maximum number of audits over which the workloads are spread: five minutes. */
const MAX_TURNS = 10;
/** Minimum number of workloads in one audit. */
const LEAST_WORKLOADS = 32;

/**
 * Whether an audit reads the workload of this endpoint. To enter a namespace is most of an audit's cost. The kernel notifies of what
 * changes there, so this finds only what a lost notification has hidden.
 */
export type AuditTurn = (endpointId: Id) => boolean;

/** The turn that has all workloads. */
export const ALL_WORKLOADS: AuditTurn = () => true;

/** The turn of the audit with this number. */
export function auditTurnOf(number: number, workloads: number): AuditTurn {
  const turns = Math.min(MAX_TURNS, Math.ceil(workloads / LEAST_WORKLOADS));
  if (turns <= 1) return ALL_WORKLOADS;
  return (id) => Number.parseInt(id.slice(-5, -1), 36) % turns === number % turns;
}
