/** The hosts that a limited operator may use. */
import { type Id, isSameJson } from "../../../base/mod.ts";
import type { AllowedNodes, OperatorLimits } from "../../../model/mod.ts";
import { isAllowed } from "../networks/allowed.ts";
import type { Tables } from "../tables.ts";
import { refuse } from "./fields.ts";

/** The hosts that the administrator has granted. A new network of the operator allows them by default. */
export function grantedNodesOf({ nodeLabels }: OperatorLimits): AllowedNodes {
  return Object.keys(nodeLabels).length === 0 ? "any" : { ids: [], labels: nodeLabels };
}

/** An unknown node passes, because the command itself rejects it. @throws {Rejected} for a node outside the grant */
export function requireGranted(
  tables: Tables,
  limits: OperatorLimits,
  nodeIds: readonly Id[],
  field: string,
): void {
  for (const node of nodeIds.flatMap((id) => tables.nodes.get(id) ?? [])) {
    if (isAllowed(grantedNodesOf(limits), node)) continue;
    refuse(limits, `use ${node.facts.hostname}, only ${formatGrant(limits)}`, field);
  }
}

/** @param before undefined: the network is new @throws {Rejected} if `after` could admit a further host outside the grant */
export function requireWithinGrant(
  tables: Tables,
  limits: OperatorLimits,
  before: AllowedNodes | undefined,
  after: AllowedNodes,
): void {
  if (isSameJson(before, after)) return;
  const [field, grant] = ["/allowedNodes", Object.entries(limits.nodeLabels)];
  if (after === "any") {
    if (grant.length > 0) refuse(limits, `allow all hosts, only ${formatGrant(limits)}`, field);
    return;
  }
  const kept = before === undefined || before === "any" ? { ids: [], labels: {} } : before;
  const added = new Set(after.ids).difference(new Set(kept.ids));
  requireGranted(tables, limits, [...added], `${field}/ids`);
  if (Object.keys(after.labels).length === 0 || isSameJson(after.labels, kept.labels)) return;
  // Unlike "any", a label also selects spokes, including those that join later.
  if (grant.length === 0) {
    refuse(limits, "allow hosts by label, because it was added without --allow-label", field);
  }
  if (grant.some(([key, value]) => after.labels[key] !== value)) {
    refuse(limits, `allow hosts by these labels, only ${formatGrant(limits)}`, field);
  }
}

function formatGrant({ nodeLabels }: OperatorLimits): string {
  const pairs = Object.keys(nodeLabels).sort().map((key) => `${key}=${nodeLabels[key]}`);
  return pairs.length === 0 ? "hosts outside spokes" : `hosts labelled ${pairs.join(" and ")}`;
}
