/**
 * The cluster has two clocks, and every entry of the log carries both.
 *
 * - State time is the leader's wall clock. It counts outages, but it may be wrong by decades in either direction.
 *   The state follows it back, so a wrong clock leaves nothing behind.
 * - Steady time counts how long the cluster has had a leader. No setting of a clock moves it. It never goes back,
 *   and never runs faster than real time.
 *
 * Whatever cannot be undone goes by steady time alone: forgetting an answer, retiring an epoch that is in use.
 * Whatever must end in time goes by {@linkcode ageMs}. Stored moments are never corrected, because the state cannot
 * know which of two wall clocks was right.
 */
import type { ClockSkew, Moment } from "../model/mod.ts";

/** Maximum difference of two clocks that agree. It is far more than the delay of a message. */
const CLOCK_TOLERANCE_MS = 30_000;

/** Compares a host's wall clock with the leader's; both are ms since 1970. */
export function clockSkew(hostMs: number, leaderMs: number): ClockSkew {
  const clockAheadMs = Math.round(hostMs - leaderMs);
  return Math.abs(clockAheadMs) > CLOCK_TOLERANCE_MS ? { clockAheadMs } : {};
}

/** The age of a moment by the clock that has counted more. So a wrong wall clock never stops ageing. */
export function ageMs(then: Moment, now: Moment): number {
  return Math.max(now.timeMs - then.timeMs, now.steadyMs - then.steadyMs);
}

/** The date of a moment, ms since 1970, that agrees with its age: earlier, if the wall clock was set back since. */
export function dateMs(then: Moment, now: Moment): number {
  const setBackMs = ageMs(then, now) - (now.timeMs - then.timeMs);
  // In whole seconds, so that the rounding of the two clocks changes no date.
  return then.timeMs - Math.round(setBackMs / 1000) * 1000;
}
