/**
 * How long each job takes. The order of jobs, their shards and their timeouts follow from it.
 *
 * @module
 */
const FILE = new URL("times.json", import.meta.url);
/** How long a job without a recorded time is assumed to take. */
const UNKNOWN_SECONDS = 60;
/** Minimum timeout of a job. A short job takes far longer with empty caches, or if it has to run in the guest. */
const MIN_TIMEOUT_SECONDS = 600;
/** Maximum timeout of a job, and that of a job without a recorded time. The emulated ARM kernel needs 25 minutes. */
const MAX_TIMEOUT_SECONDS = 2400;
/** How many times slower than recorded a job may be, on top of the minimum. */
const SLOWDOWN = 5;
/** Minimum increase that is reported as a doubling. Smaller ones are noise. */
const NOISE_SECONDS = 10;

type Times = Readonly<Record<string, number>>;

const saved: Times = JSON.parse(Deno.readTextFileSync(FILE));

export function secondsOf(job: string): number {
  return saved[job] ?? UNKNOWN_SECONDS;
}

export function hasTime(job: string): boolean {
  return Object.hasOwn(saved, job);
}

/** The seconds after which this job counts as hung. */
export function timeoutOf(job: string, times: Times = saved): number {
  return Math.min(MAX_TIMEOUT_SECONDS, MIN_TIMEOUT_SECONDS + SLOWDOWN * (times[job] ?? Infinity));
}

/** One line for each job that took at least twice its recorded time. */
export function doublings(measured: ReadonlyMap<string, number>, times: Times = saved): string[] {
  return [...measured].flatMap(([job, seconds]) => {
    const before = times[job] ?? Infinity;
    return seconds >= Math.max(2 * before, before + NOISE_SECONDS)
      ? [`Time has doubled: ${job} took ${Math.ceil(seconds)} s, up from ${before} s.`]
      : [];
  });
}

/** Replaces the times of the `measured` jobs, and forgets the jobs that are not `known`. */
export function saveTimes(measured: ReadonlyMap<string, number>, known: ReadonlySet<string>): void {
  const rows = Object.entries({ ...saved, ...Object.fromEntries(measured) }).sort()
    .filter(([job]) => known.has(job)).map(([job, seconds]) => [job, Math.ceil(seconds)]);
  Deno.writeTextFileSync(FILE, `${JSON.stringify(Object.fromEntries(rows), null, 2)}\n`);
}
