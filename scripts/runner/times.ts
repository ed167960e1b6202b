/**
 * How long the groups of tests take. Only their order and their shards follow from it, so old times do no harm.
 *
 * @module
 */
const FILE = new URL("times.json", import.meta.url);
/** How long a group without a time is taken to last. */
const UNKNOWN_SECONDS = 60;

const saved: Readonly<Record<string, number>> = JSON.parse(Deno.readTextFileSync(FILE));

export function secondsOf(group: string): number {
  return saved[group] ?? UNKNOWN_SECONDS;
}

/** Replaces the times of the `measured` groups, and forgets the groups that are not `known`. */
export function saveTimes(measured: ReadonlyMap<string, number>, known: ReadonlySet<string>): void {
  const rows = Object.entries({ ...saved, ...Object.fromEntries(measured) }).sort()
    .filter(([group]) => known.has(group)).map(([group, seconds]) => [group, Math.ceil(seconds)]);
  Deno.writeTextFileSync(FILE, `${JSON.stringify(Object.fromEntries(rows), null, 2)}\n`);
}
