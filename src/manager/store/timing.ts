/** How quickly managers notice that one of them is gone. */
export interface Timing {
  /** Length of a tick, the unit of the other two. */
  readonly tickMs: number;
  /** Ticks between two heartbeats. */
  readonly heartbeatTicks: number;
  /** Minimum number of ticks without a leader until an election. The maximum is just under 1.5 times this. */
  readonly electionTicks: number;
}

/** For managers on one network: heartbeats every 100 ms, elections after 600 to 900 ms. */
export const LOCAL_TIMING: Timing = { tickMs: 20, heartbeatTicks: 5, electionTicks: 30 };

/**
 * For managers that are far apart: heartbeats every 800 ms, elections after 4.8 to 7.2 s. With a round trip
 * of 200 ms, a lost packet is repeated after half a second, and one that is lost twice after 1.5 s. Only the
 * tick differs from {@linkcode LOCAL_TIMING}, so that a running cluster can switch.
 */
export const WIDE_AREA_TIMING: Timing = { ...LOCAL_TIMING, tickMs: 160 };

/** Maximum number of members with which managers on one network use {@linkcode LOCAL_TIMING}. */
const LOCAL_MEMBERS = 400;
/** Maximum number of members with which they wait only twice as long. */
const LARGE_MEMBERS = 2_000;

/**
 * The timing of a cluster. A large one elects after 1.2 to 1.8 s, and a very large one after 2.4 to 3.6 s. Its leader has longer
 * pauses, and a needless election costs every host a new stream.
 */
export function timingFor(cluster: { readonly isFar: boolean; readonly members: number }): Timing {
  if (cluster.isFar) return WIDE_AREA_TIMING;
  if (cluster.members > LARGE_MEMBERS) return { ...LOCAL_TIMING, tickMs: 80 };
  return cluster.members > LOCAL_MEMBERS ? { ...LOCAL_TIMING, tickMs: 40 } : LOCAL_TIMING;
}
