/** Puts into a projection what hosts say of the readiness of their own endpoints. Pure. */
import { type Id, isSameJson } from "../../../base/mod.ts";
import type { AbsentEndpoint, Projection } from "../../../model/mod.ts";
import type { HostStatements } from "../statement/statement.ts";

/** A host's word replaces the leader's, but it cannot undo a drain. Where they agree, it is the same object. */
export function withReadiness(
  projection: Projection,
  own: readonly AbsentEndpoint[],
  statements: HostStatements,
): Projection {
  const { absent = [], networks, node } = projection;
  if (absent.length + own.length + statements.size === 0) return projection;
  const byId = new Map<Id, AbsentEndpoint>(absent.map((one) => [one.id, one]));
  for (const { id, nodeId } of networks.flatMap(({ endpoints }) => endpoints)) {
    const unready = nodeId === node.id ? own : statements.get(nodeId)?.places?.unready;
    if (!unready || byId.get(id)?.reason === "drained") continue;
    const said = unready.find((one) => one.id === id);
    if (said === undefined) byId.delete(id);
    else byId.set(id, { id, ...(said.reason && { reason: said.reason }) });
  }
  const merged = [...byId.values()];
  return isSameJson(merged, absent) ? projection : { ...projection, absent: merged };
}
