/** A check infers most causes from frames that are missing at its end. On a congested or interrupted line, that is no evidence. */
import type { DirectionVerdict, ProbeVerdict } from "../../../model/mod.ts";
import { congestionOf } from "../../../protocol/mod.ts";
import { blame, type CheckedEnd } from "./diagnose_pair.ts";

/** Replaces such inferences by what the pings between two sites have shown. Pure. */
export function withBadLine(
  verdict: DirectionVerdict,
  from: CheckedEnd,
  to: CheckedEnd,
): DirectionVerdict {
  const paths = [from.peers.get(to.nodeId)?.far?.path, to.peers.get(from.nodeId)?.far?.path];
  const congestion = congestionOf(paths);
  const hasDroppedOut = verdict.small.outcome === "ok" &&
    paths.some((path) => path?.way === "none");
  if (congestion === null && !hasDroppedOut) return verdict;
  const line = `the line between ${[from.hostname, to.hostname].sort().join(" and ")}`;
  const reason = `${line} ${congestion ?? "dropped out during the check. Run the check again"}`;
  const replace = (probe: ProbeVerdict): ProbeVerdict => {
    // With both reports present, `not-checked` means that one of them was delayed.
    const isInferred = probe.outcome === "not-checked"
      ? !paths.includes(undefined)
      : ["route", "firewall"].includes(probe.outcome);
    return isInferred ? blame("route", reason) : probe;
  };
  return { ...verdict, small: replace(verdict.small), full: replace(verdict.full) };
}
