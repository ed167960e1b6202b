/**
 * Paces the projections of one host by what they cost. The cost is the time until the host acknowledges one, which has the work of
 * both ends and all their waiting, but not the time on the line. So a slow host, a slow leader and a large network all lengthen the rest. The leader paces its rounds
 * over all hosts in the same way.
 */

/** Maximum time for which a projection costs nothing. So an idle cluster never rests. */
const QUICK_MS = 50;
/** How long a host rests for each further millisecond. */
const REST_FACTOR = 4;
/** Maximum rest that a host may owe without taking it: a single slow change holds up no other. */
const OWED_MS = 500;
/** Maximum time by which a change is put off. */
const LONGEST_REST_MS = 3_000;

/** The rest that one host, or the leader, has earned. */
export class StreamRest {
  #endsAtMs = -Infinity;

  /** The host has acknowledged a projection, or the leader has ended a round. @param laterMs work that is still to come */
  charge(sentAtMs: number, nowMs: number, laterMs: number = 0): void {
    const restMs = REST_FACTOR * Math.max(0, nowMs - sentAtMs + laterMs - QUICK_MS);
    // The time of the projection itself is no rest.
    const owedMs = Math.max(0, this.#endsAtMs - sentAtMs);
    if (restMs > 0) this.#endsAtMs = nowMs + Math.min(owedMs + restMs, OWED_MS + LONGEST_REST_MS);
  }

  /** How long a change that may wait has to. */
  waitMs(nowMs: number): number {
    return Math.max(0, this.#endsAtMs - OWED_MS - nowMs);
  }
}
