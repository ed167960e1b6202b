/** A trace waits about a second for each packet. On a slower path, a missing packet may still be in a queue. */
import type { TraceCause } from "../../model/mod.ts";
import { congestionOf } from "../mod.ts";
import { type TraceFinding, unknown } from "./finding.ts";
import type { TracePlan } from "./plan.ts";
import type { Sights } from "./way.ts";

/** The causes that are inferred from a missing packet or report. */
const INFERRED: readonly TraceCause[] = ["path", "mtu", "lost", "unseen", "way-back"];

/** Replaces such a finding if the path between the two sites is congested. */
export function withSlowPath(
  finding: TraceFinding,
  { from, to }: TracePlan,
  { sender, receiver }: Sights,
): TraceFinding {
  const congestion = congestionOf([sender.path, receiver.path]);
  if (congestion === null || !INFERRED.includes(finding.cause)) return finding;
  return {
    cause: "path",
    step: unknown("path", "too slow to trace"),
    summary: `The line between ${from.label} and ${to.label} ${congestion}.`,
    isUncertain: true,
  };
}
