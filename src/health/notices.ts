import { clockNotices } from "./clock_notices.ts";
import { clusterNotices } from "./cluster_notices.ts";
import { hostNotices } from "./host_notices.ts";
import type { Notice, Observation } from "./notice.ts";
import { withoutSsh } from "./remote_advice.ts";
import { rolloutNotices } from "./rollout_notices.ts";
import { missingKeyNotices } from "./upgrade_notices.ts";

/** Everything that needs a look, each thing once, the bad ones first. */
export function noticesOf(observation: Observation): readonly Notice[] {
  const nowMs = leaderTimeMs(observation);
  const found = [
    ...clockNotices(observation),
    ...hostNotices(observation),
    ...missingKeyNotices(observation.hostsWithoutKey ?? []),
    ...clusterNotices({ ...observation, nowMs }),
    ...rolloutNotices(observation),
  ];
  // A host and the leader know many of the same things, and so do both ends of a pair.
  const once = [...new Map(found.map((one) => [`${one.title}\n${one.text}`, one])).values()];
  const sorted = ["bad", "warn"].flatMap((tone) => once.filter((one) => one.tone === tone));
  return withoutSsh(sorted, observation.nodes);
}

/** The time of the observation by the leader's clock, which has dated all that the leader says. */
export function leaderTimeMs({ nowMs, host }: Observation): number {
  return nowMs - (host?.clockAheadMs ?? 0);
}

/** One sentence about all notices: `All is well.`, `2 problems need attention.` */
export function headlineOf({ length }: readonly Notice[]): string {
  if (length === 0) return "All is well.";
  return length === 1 ? "One problem needs attention." : `${length} problems need attention.`;
}
