/**
 * The pace: how often a host and its leader hear each other while nothing changes. A change is reported at once at any pace.
 * Every time that depends on the pace follows from this file.
 */
import type { Node } from "../model/mod.ts";
import { Level } from "./levels.ts";

/** The times between a leader and one host. */
export interface HostPace {
  /** Maximum time between two reports. */
  readonly reportMs: number;
  /** Time between two heartbeats on the host's stream. */
  readonly heartbeatMs: number;
  /** How long the host may be unheard and still count as alive: three reports, and a second. */
  readonly silenceMs: number;
  /** How long it may be unheard before it loses its stream and its names. An agent restarts or is upgraded in a few seconds. */
  readonly patienceMs: number;
}

/** Maximum further time that a host on a slow line gets for a report. It still counts as silent before it loses its names. */
export const MAX_SLACK_MS = 20_000;

/** The label of a worker on a metered link. */
export const METERED_LABEL = { key: "agent.link", value: "metered" } as const;

/** Maximum number of members at the quick pace. The leader then gets 50 reports a second. */
const QUICK_MEMBERS = 150;
/** What each further member adds to the time between two reports. */
const MEMBER_MS = 30;
/** What each further member adds to the time in which all come back to a new leader. */
const RETURN_MS = 8;
/** Maximum time between two reports. The dialer keeps an idle connection for longer, so no report costs a handshake. */
const SLOWEST_MS = 40_000;

/** The pace of small clusters, of managers, and of programs that know no other. */
export const QUICK_PACE: HostPace = { ...paceEvery(3_000), heartbeatMs: 2_000 };

const METERED_PACE = paceEvery(SLOWEST_MS);

/** Managers are always quick: the format level and the leader's clock depend on their reports. */
export function paceOf(
  node: Pick<Node, "role" | "labels"> & { readonly facts: Pick<Node["facts"], "featureLevel"> },
  cluster: { readonly level: number; readonly members: number },
): HostPace {
  const knowsPace = Math.min(cluster.level, node.facts.featureLevel) >= Level.scale;
  if (node.role === "manager" || !knowsPace) return QUICK_PACE;
  if (isMetered(node)) return METERED_PACE;
  const further = cluster.members - QUICK_MEMBERS;
  if (further <= 0) return QUICK_PACE;
  return paceEvery(Math.min(QUICK_PACE.reportMs + further * MEMBER_MS, SLOWEST_MS));
}

/** Whether a node is a worker on a metered link. */
export function isMetered({ role, labels }: Pick<Node, "role" | "labels">): boolean {
  return role === "worker" && labels[METERED_LABEL.key] === METERED_LABEL.value;
}

/**
 * The time over which the hosts come back to a new leader. A host at the quick pace cannot wait: it would count as silent. Others
 * wait for less than two reports.
 */
export function spreadMsOf(pace: HostPace, members: number): number {
  if (pace === QUICK_PACE) return 0;
  const neededMs = (members - QUICK_MEMBERS) * RETURN_MS;
  return Math.max(0, Math.min(neededMs, 1.5 * pace.reportMs));
}

/**
 * Whether a host keeps a long poll open at each follower. It would add about half to a metered host's traffic, and two managers
 * cannot replace a failed leader.
 */
export function watchesElections(
  node: Pick<Node, "role" | "labels">,
  cluster: { readonly level: number; readonly managers: number },
): boolean {
  return cluster.level >= Level.unattended && cluster.managers > 2 && !isMetered(node);
}

/** What a host makes of the time between two heartbeats. */
export function streamTimes(heartbeatMs: number): {
  /** How long the stream may be silent before the kernel probes it. */
  readonly probeAfterMs: number;
  /** How long it may be silent before it counts as dead. */
  readonly deadAfterMs: number;
} {
  return { probeAfterMs: 1.5 * heartbeatMs, deadAfterMs: 3.5 * heartbeatMs };
}

/** A time that a leader has named, within the limits of this program; `quickMs` if it has named none. */
export function namedTimeMs(named: unknown, quickMs: number): number {
  return typeof named === "number" ? Math.max(quickMs, Math.min(named, SLOWEST_MS)) : quickMs;
}

function paceEvery(reportMs: number): HostPace {
  const silenceMs = 3 * reportMs + 1_000;
  return { reportMs, heartbeatMs: reportMs, silenceMs, patienceMs: silenceMs + MAX_SLACK_MS };
}
