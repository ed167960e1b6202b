/** What `agent upgrade start` concludes from its dry run, before it changes anything. Pure. */
import { compareVersions, type Id } from "../../../../base/mod.ts";
import { isRolloutBusy, listed } from "../../../../health/mod.ts";
import { Level } from "../../../../protocol/mod.ts";
import type { RolloutView, UpgradeView } from "../../../../protocol/schema/mod.ts";
import { lateHostsOf } from "./upgrade_text.ts";

/** A rollout that has not started. */
export interface StartPlan {
  readonly rollout: RolloutView;
  /** The stored rollouts that it would keep. */
  readonly kept: readonly RolloutView[];
  readonly before: UpgradeView;
  readonly managerIds: readonly Id[];
  /** The cluster's format level. */
  readonly level: number;
}

/** One line for each reason why hosts cannot take part. */
export function omissionsOf({ rollout }: StartPlan): readonly string[] {
  const unable = rollout.hosts.filter(({ state }) => state === "unable");
  return [...Map.groupBy(unable, ({ detail }) => detail)]
    .map(([detail, some]) => `Left out: ${namesOf(some)}. ${detail}.`);
}

/** Whether hosts need the release, but none of them can install it. The command then fails, even if it stores the release. */
export function isBlocked({ hosts }: RolloutView): boolean {
  const outdated = hosts.filter(({ state }) => state !== "upgraded");
  return outdated.length > 0 && outdated.every(({ state }) => state === "unable");
}

/** What an operator must know before the rollout starts. */
export function* warningsOf(plan: StartPlan): Iterable<string> {
  const { rollout: { hosts, window, version }, kept, managerIds } = plan;
  const pending = hosts.filter(({ state }) => state !== "unable" && state !== "upgraded");
  const managers = pending.filter(({ nodeId }) => managerIds.includes(nodeId));
  if (managers.length > 0) {
    yield `No fallback or withdrawal after the trial: ${namesOf(managers)}. ` +
      "A manager's previous program may be unable to read the cluster's state, so keep a backup.";
    if (managerIds.length < 3) {
      yield "With fewer than three managers, the cluster takes no changes while a manager restarts.";
    }
  }
  if (plan.level < Level.unattended) {
    yield "Until all managers run 0.7.0, you cannot withdraw a release, and a fallback does not stop the rollout.";
  }
  const oldHosts = pending.filter(({ agentVersion }) => agentVersion.startsWith("0.6."));
  if (oldHosts.length > 0) {
    yield `Version 0.6 runs no probes during the trial on ${namesOf(oldHosts)}. ` +
      "Check DNS and traffic there after the upgrade.";
  }
  if (window !== undefined && oldHosts.length > 0) {
    yield `The window is in UTC for ${
      namesOf(oldHosts)
    }, because version 0.6 does not report a time zone.`;
  }
  for (const one of kept) {
    yield one.state === "running"
      ? `Version ${one.version} stays available for ${lateHostsOf(one)}.`
      : `The rollout of ${one.version} stays ${one.state}. To resume it for ${
        lateHostsOf(one)
      }, run agent upgrade resume ${one.version}.`;
  }
  for (const one of endedBy(plan)) {
    if (one.version !== version) yield `This replaces the rollout of ${one.version}.`;
  }
}

/** Why a release that no host needs now is not stored for late hosts; null: store it. */
export function reasonNotToStore(plan: StartPlan): string | null {
  const { rollout, rollout: { version, signer, hosts }, before } = plan;
  if (!hosts.some(({ agentVersion }) => agentVersion === version)) {
    return `None of these hosts runs ${version}`;
  }
  if (!before.keys.some(({ fingerprint }) => fingerprint === signer)) {
    return `No host trusts the key ${signer}`;
  }
  if (
    storedIn(before).some((one) => one.state === "running" && termsOf(one) === termsOf(rollout))
  ) {
    return "The cluster already stores this release";
  }
  const displaced = endedBy(plan).find((one) =>
    isRolloutBusy(one) || compareVersions(one.version, version) > 0
  );
  return displaced === undefined
    ? null
    : `Storing it would replace the rollout of ${displaced.version}. Cancel that rollout first`;
}

function storedIn({ rollout, earlier = [] }: UpgradeView): readonly RolloutView[] {
  return rollout === null || rollout.state === "cancelled" ? earlier : [rollout, ...earlier];
}

function endedBy({ before, kept }: StartPlan): readonly RolloutView[] {
  return storedIn(before).filter(({ id }) => !kept.some((one) => one.id === id));
}

function termsOf(rollout: RolloutView): string {
  const { signer, programs, labels, window, trialMs, maxWave, maxFailures } = rollout;
  const hashes = programs.map(({ sha256 }) => sha256).sort();
  return JSON.stringify([
    signer,
    hashes,
    Object.entries(labels).sort(),
    window,
    trialMs,
    maxWave,
    maxFailures,
  ]);
}

function namesOf(hosts: RolloutView["hosts"]): string {
  return listed(hosts.map(({ hostname }) => hostname));
}
