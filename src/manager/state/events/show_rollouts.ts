import type { Id } from "../../../base/mod.ts";
import type { Tables } from "../tables.ts";
import type { Shown } from "./event_rules.ts";

/** With `id`, the rollout before is not shown. With `nodeId`, the failure of that host is. */
export function showRollout(
  { rollouts: { current, turns }, nodes }: Tables,
  { id, nodeId = "" }: { readonly id?: Id; readonly nodeId?: Id },
): Shown | undefined {
  if (current === null || (id ?? current.id) !== current.id) return undefined;
  const { version, signer, trialMs, state, wave } = current;
  const turn = turns.get(nodeId);
  const failedOn = turn?.result === "failed" ? nodes.get(nodeId)?.facts.hostname : null;
  const fields = { signer, trialMs, state, wave, failedOn, reason: turn?.reason };
  return { kind: "rollout", id: current.id, name: version, fields };
}
