import type { Id } from "../../../base/mod.ts";
import type { Tables } from "../tables.ts";
import type { Shown } from "./event_rules.ts";

/** With `nodeId`, the failure of that host is shown, too. */
export function showRollout(
  { rollouts, nodes }: Tables,
  { rolloutId = "", nodeId = "" }: { readonly rolloutId: Id | undefined; readonly nodeId?: Id },
): Shown | undefined {
  const run = rollouts.run(rolloutId);
  if (run === undefined) return undefined;
  const { id, version, signer, trialMs, window, state, wave } = run.rollout;
  const turn = run.turns.get(nodeId);
  const failedOn = turn?.result === "failed" ? nodes.get(nodeId)?.facts.hostname : null;
  const fields = { signer, trialMs, window, state, wave, failedOn, reason: turn?.reason };
  return { kind: "rollout", id, name: version, fields };
}

/** The newest rollout, of one version if that is given. */
export function showNewestRollout(
  tables: Tables,
  { version }: { readonly version?: string | undefined },
): Shown | undefined {
  const run = tables.rollouts.runs.find(({ rollout }) =>
    version === undefined || rollout.version === version
  );
  return showRollout(tables, { rolloutId: run?.rollout.id });
}
