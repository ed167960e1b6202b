import type { Cancel, Clock } from "../ports.ts";

/** Number of steps in which a silence is counted. A stall counts for at most one of them. */
const STEPS = 4;
/** Minimum delay of a timer that shows a stall. */
const STALL_MS = 100;
/** Maximum number of steps that are added at the end. A thread that is always late must still give up. */
const MAX_ADDED = 3;

/**
 * Calls back when a peer has had `patienceMs` to answer. A stall of this thread is not the peer's silence: it may have kept the
 * question back, and after it timers run before sockets are read. So the time is counted in steps, and the last one must be on time.
 *
 * @param steps 1 for a watchdog that is set again and again: more would wake an idle process
 */
export function scheduleTimeout(
  clock: Pick<Clock, "monotonicMs" | "schedule">,
  patienceMs: number,
  callback: () => void,
  steps: number = STEPS,
): Cancel {
  let cancel: Cancel;
  const wait = (stepMs: number, left: number): void => {
    const dueAtMs = clock.monotonicMs() + stepMs;
    cancel = clock.schedule(stepMs, () => {
      const hasStalled = clock.monotonicMs() - dueAtMs >= STALL_MS;
      if (left > 1) wait(stepMs, left - 1);
      else if (hasStalled && left > 1 - MAX_ADDED) wait(patienceMs / STEPS, left - 1);
      else callback();
    });
  };
  wait(patienceMs / steps, steps);
  return () => cancel();
}
