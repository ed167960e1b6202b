/** The daily hours in which a rollout may restart hosts, such as `02:00-05:00` or `22:00-04:00`. Pure. */
import { ReleaseError } from "./release_error.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** Minimum time each day in which a trial can begin, so that a report of each host falls into it. */
const MIN_SLACK_MS = 10 * MINUTE_MS;
const WINDOW = /^((?:[01]\d|2[0-3]):[0-5]\d)-((?:[01]\d|2[0-3]):[0-5]\d|24:00)$/;

/** Checks a new window. @throws {ReleaseError} if it is malformed, or too short for the trial */
export function requireWindow(window: string, trialMs: number): void {
  if (parseWindow(window).lengthMs >= trialMs + MIN_SLACK_MS) return;
  throw new ReleaseError(
    `The window ${window} must be at least ${
      MIN_SLACK_MS / MINUTE_MS
    } minutes longer than the trial`,
  );
}

/** Whether a trial that begins at this local time also ends within the window. The agent restarts at both ends. */
export function fitsWindow(window: string, localMs: number, trialMs: number): boolean {
  const { startMs, lengthMs } = parseWindow(window);
  return withinDay(localMs - startMs) + trialMs < lengthMs;
}

function parseWindow(window: string): { readonly startMs: number; readonly lengthMs: number } {
  const [startMs, endMs] = WINDOW.exec(window)?.slice(1)
    .map((time) => (60 * Number(time.slice(0, 2)) + Number(time.slice(3))) * MINUTE_MS) ?? [];
  if (startMs === undefined || endMs === undefined || startMs === endMs) {
    throw new ReleaseError("A window must be two different times of day, such as 02:00-05:00");
  }
  return { startMs, lengthMs: withinDay(endMs - startMs) || DAY_MS };
}

function withinDay(ms: number): number {
  return (ms % DAY_MS + DAY_MS) % DAY_MS;
}
