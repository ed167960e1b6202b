import type { Clock } from "../ports.ts";

/** Maximum time by which a timer of the runtime fires early. */
const EARLY_MS = 20;

/**
 * The time until the next multiple of a period, by the monotonic clock. Timers that keep to it wake the process together.
 * A multiple that is very near is left out, because a timer may fire a little early.
 */
export function untilBeatMs(clock: Pick<Clock, "monotonicMs">, periodMs: number): number {
  const leftMs = Math.ceil(periodMs - clock.monotonicMs() % periodMs);
  return leftMs > EARLY_MS ? leftMs : leftMs + periodMs;
}
