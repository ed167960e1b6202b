/** Which rollouts continue to serve late hosts when a new one starts. Pure. */
import { compareVersions } from "../../../base/mod.ts";
import type { NewRollout, Rollout, RolloutHost } from "../../../model/mod.ts";
import { coversRollout } from "../../state/mod.ts";

/** Maximum number of earlier rollouts. Every manager stores their programs. */
const MAX_KEPT = 4;

/**
 * A release that most of its hosts run stays, even if `next` is for the same hosts: `next` may still fail.
 * A paused or stopped one stays in that state, and supersedes no other because it serves no host.
 *
 * @param rollouts the stored ones, newest first
 * @param newestHosts the hosts of the first of them
 */
export function keptRollouts(
  next: NewRollout,
  rollouts: readonly Rollout[],
  newestHosts: readonly Pick<RolloutHost, "state">[],
): readonly Rollout[] {
  const established = rollouts.filter(({ state }, at) =>
    state !== "cancelled" && (at > 0 || isMostlyUpgraded(newestHosts))
  ).filter((one) => !replaces(next, one));
  return established
    .filter((one, at) =>
      !established.slice(0, at).some((newer) =>
        newer.state === "running" && coversRollout(newer, one) &&
        compareVersions(newer.version, one.version) >= 0
      )
    )
    .slice(0, MAX_KEPT);
}

/** The same version replaces a rollout at once. So does an older one with the same labels, but it leaves a first ring alone. */
function replaces(next: NewRollout, stored: Rollout): boolean {
  const order = compareVersions(next.version, stored.version);
  return coversRollout(next, stored) && (order === 0 || (order < 0 && coversRollout(stored, next)));
}

/** Unreachable hosts do not count: they are the late ones. */
function isMostlyUpgraded(hosts: readonly Pick<RolloutHost, "state">[]): boolean {
  const able = hosts.filter(({ state }) => state !== "unreachable" && state !== "unable");
  const upgraded = able.filter(({ state }) => state === "upgraded");
  return upgraded.length > 0 && 2 * upgraded.length >= able.length;
}
