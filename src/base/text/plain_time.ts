const SECOND_MS = 1000;
/** Largest first. */
const UNITS: readonly (readonly [name: string, lengthMs: number])[] = [
  ["year", 365.25 * 86_400 * SECOND_MS],
  ["day", 86_400 * SECOND_MS],
  ["hour", 3_600 * SECOND_MS],
  ["minute", 60 * SECOND_MS],
  ["second", SECOND_MS],
];

/**
 * A duration for a person, rounded: `3 seconds`, `90 minutes`, `100 days`. For exact durations that a program
 * reads back, use `formatDurationMs` of the command line.
 */
export function plainDuration(durationMs: number): string {
  if (durationMs < SECOND_MS) return "less than a second";
  // With at least two of a unit, rounding is off by a quarter at most.
  const [name, lengthMs] = UNITS.find(([, lengthMs]) => durationMs >= 2 * lengthMs) ??
    ["second", SECOND_MS];
  const count = Math.round(durationMs / lengthMs);
  return `${count} ${name}${count === 1 ? "" : "s"}`;
}

/** A moment for a person, to the second: `2026-12-17 16:05:22 UTC`. */
export function plainTime(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19).replace("T", " ")} UTC`;
}
