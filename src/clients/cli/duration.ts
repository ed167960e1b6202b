const DAY_MS = 86_400_000;

/** Smallest first. */
const UNITS: readonly (readonly [short: string, word: string, lengthMs: number])[] = [
  ["ms", "millisecond", 1],
  ["s", "second", 1000],
  ["m", "minute", 60_000],
  ["h", "hour", 3_600_000],
  ["d", "day", DAY_MS],
];

/** The length of each spelling of a unit. A month has none, because its length varies. */
const UNIT_MS: ReadonlyMap<string, number> = new Map(
  [...UNITS, ["sec", "sec", 1000], ["min", "min", 60_000], ["hr", "hr", 3_600_000], [
    "w",
    "week",
    7 * DAY_MS,
  ], ["y", "year", 365 * DAY_MS]]
    .flatMap(([short, word, lengthMs]) =>
      [short, word, `${word}s`].map((name) => [`${name}`, Number(lengthMs)] as const)
    ),
);

const PART = /([0-9]{1,9}(?:\.[0-9]{1,9})?) ?([a-z]+) ?/gy;

/** Reads `30s`, `1h30m`, `1.5h` or `90 days` as milliseconds; null when it is not a duration above zero. */
export function parseDurationMs(text: string): number | null {
  const parts = [...text.matchAll(PART)];
  if (parts.map(([part]) => part).join("") !== text) return null;
  const durationMs = parts.reduce(
    (sum, [, count, unit = ""]) => sum + Number(count) * (UNIT_MS.get(unit) ?? NaN),
    0,
  );
  return durationMs >= 1 ? Math.round(durationMs) : null;
}

/** Formats a duration in the largest unit that needs no fraction: `90s`. */
export function formatDurationMs(durationMs: number): string {
  const [short, , lengthMs] = unitOf(durationMs);
  return `${durationMs / lengthMs}${short}`;
}

/** The same in words: `90 seconds`. */
export function spellDurationMs(durationMs: number): string {
  const [, word, lengthMs] = unitOf(durationMs);
  return `${durationMs / lengthMs} ${word}${durationMs === lengthMs ? "" : "s"}`;
}

function unitOf(durationMs: number): typeof UNITS[number] {
  return UNITS.findLast(([, , lengthMs]) => durationMs % lengthMs === 0) ??
    ["ms", "millisecond", 1];
}
