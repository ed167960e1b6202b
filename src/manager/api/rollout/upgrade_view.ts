import type { Node, Rollout, Withdrawal, WithdrawalHost } from "../../../model/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import type { RolloutView, UpgradeView, WithdrawalView } from "../../../protocol/schema/mod.ts";
import type { View } from "../control.ts";

/** The answer of all `/v1/upgrade` routes. A dry run passes the rollouts that there would be, newest first. */
export function viewOf(
  view: View,
  [newest, ...earlier]: readonly Rollout[] = view.state.rollouts.runs.map((run) => run.rollout),
): UpgradeView {
  const pinned = view.state.nodes.values().flatMap(({ id, facts: { hostname } }) =>
    view.upgrade(id)?.keys.map((fingerprint) => ({ fingerprint, hostname })) ?? []
  );
  const keys = [...Map.groupBy(pinned, ({ fingerprint }) => fingerprint)]
    .map(([fingerprint, all]) => ({ fingerprint, hostnames: all.map(({ hostname }) => hostname) }));
  const hostsWithoutKey = keys.length === 0 ? undefined : view.state.nodes.values()
    .filter(({ id }) => view.upgrade(id) === null).map(({ facts }) => facts.hostname).toArray();
  return {
    rollout: newest === undefined
      ? null
      : rolloutViewOf(view, newest, copyingManagersOf(view, newest)),
    keys,
    hostsWithoutKey,
    earlier: earlier.filter(({ state }) => state !== "cancelled").map((one) =>
      rolloutViewOf(view, one, [])
    ),
    withdrawals: withdrawalsOf(view),
  };
}

function rolloutViewOf(
  view: View,
  rollout: Rollout,
  copyingManagers: readonly string[],
): RolloutView {
  const { release: _, pausedWith: __, ...shown } = rollout;
  return { ...shown, copyingManagers, hosts: view.rolloutHosts(rollout) };
}

function copyingManagersOf(view: View, rollout: Rollout): readonly string[] {
  if (rollout.state !== "running") return [];
  return view.state.managers()
    .filter(({ id }) => view.liveness(id).alive && view.upgrade(id)?.mirrored !== rollout.id)
    .map(({ facts }) => facts.hostname);
}

function withdrawalsOf(view: View): readonly WithdrawalView[] {
  const { nodes, rollouts: { withdrawals } } = view.state;
  if (withdrawals.length === 0) return [];
  const running = Map.groupBy(nodes.values(), ({ facts }) => facts.agentVersion);
  return [...Map.groupBy(withdrawals, ({ version }) => version)].map(([version, statements]) => ({
    version,
    number: Math.max(...statements.map(({ number }) => number)),
    hosts: (running.get(version) ?? []).map((node) => {
      const [state, detail = ""] = returnStatusOf(view, node, statements);
      return { nodeId: node.id, hostname: node.facts.hostname, state, detail };
    }),
  }));
}

function returnStatusOf(
  view: View,
  { id, facts }: Node,
  statements: readonly Withdrawal[],
): readonly [state: WithdrawalHost["state"], detail?: string] {
  const report = view.upgrade(id);
  if (report === undefined || !view.liveness(id).alive) return ["unreachable"];
  if (report?.progress?.phase === "trial") return ["returning"];
  if (facts.featureLevel < Level.unattended) return ["unable", "Its agent is older than 0.7.0"];
  if (report?.returnObstacle !== undefined) return ["unable", report.returnObstacle];
  const previous = report?.previousVersion;
  const isTarget = previous !== undefined &&
    !view.state.rollouts.withdrawals.some(({ version }) => version === previous);
  const returning = ["returning", isTarget ? `It returns to ${previous}` : ""] as const;
  if (report?.withdrawn?.includes(facts.agentVersion)) return returning;
  const trusted = statements.filter(({ signer }) => report?.keys.includes(signer));
  if (trusted.length === 0) {
    return ["unable", "It does not trust the key that signed the withdrawal"];
  }
  const last = report?.withdrawalNumber ?? 0;
  return trusted.some(({ number }) => number > last)
    ? returning
    : ["unable", `It needs a withdrawal with a number above ${last}`];
}
