import type { Node, NodeConditions } from "../../../model/mod.ts";
import { reject, requireRevision } from "../rejected.ts";

/** Whether a command with these conditions can change the node. */
export function meetsConditions(node: Node, conditions: NodeConditions): boolean {
  return (conditions.ifRevision ?? node.revision) === node.revision &&
    changeOf(node, conditions) === null;
}

/** @throws {Rejected} `revision-mismatch` unless the node meets the conditions */
export function requireConditions(node: Node, conditions: NodeConditions): void {
  requireRevision(node.revision, conditions.ifRevision);
  const change = changeOf(node, conditions);
  if (change === null) return;
  reject(
    "revision-mismatch",
    `${node.facts.hostname} has just ${change}. Read it again and repeat the change`,
    { details: { revision: node.revision } },
  );
}

function changeOf(
  { role, facts: { vtepAddress } }: Node,
  { ifRole = role, ifVtepAddress = vtepAddress }: NodeConditions,
): string | null {
  if (ifRole !== role) return `become a ${role}`;
  return ifVtepAddress === vtepAddress ? null : `moved to ${vtepAddress}`;
}
