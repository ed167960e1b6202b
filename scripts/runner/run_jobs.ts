/**
 * Runs the jobs of one request, and keeps the records that later runs read.
 *
 * @module
 */
import type { Budget } from "./budget.ts";
import type { Failures } from "./failures.ts";
import type { Job, Outcome } from "./jobs.ts";
import type { Passes } from "./passes.ts";
import type { Prepared } from "./prepare.ts";
import type { Progress } from "./progress.ts";
import { schedule } from "./scheduler.ts";
import { secondsOf, timeoutOf } from "./times.ts";

export interface RunOptions {
  readonly cpus: readonly number[];
  /** The directory of the whole run. */
  readonly work: string;
  readonly interruption: AbortSignal;
  readonly failsFast: boolean;
  /** Whether only some tests of each file run. A file that passes then stays among the failures. */
  readonly isFiltered: boolean;
  readonly progress: Progress | undefined;
  readonly failures: Pick<Failures, "note">;
  readonly passes: Pick<Passes, "note"> | undefined;
  /** A job starts only if its recorded time still fits, and is stopped when the time is up. */
  readonly budget: Budget | undefined;
  readonly report: (title: string, outcome: Outcome) => void;
}

export interface Ran {
  readonly outcomes: ReadonlyMap<Job, Outcome>;
  /** The jobs for which no guest could be had. */
  readonly withoutGuest: readonly Job[];
  /** The jobs that a failure or the budget has stopped, or kept from starting. */
  readonly notRun: readonly Job[];
  /** The jobs that the budget has stopped, with the seconds that each had run. */
  readonly stopped: ReadonlyMap<Job, number>;
  /** The jobs that started in the background, and whose times therefore mean nothing. */
  readonly background: ReadonlySet<Job>;
}

/** The guest is set up beside the first jobs, because its kernel modules take minutes to build. */
export async function runJobs(
  { build, jobs, setUpGuest }: Omit<Prepared, "unable">,
  { cpus, work, interruption, progress, failures, passes, budget, report, ...options }: RunOptions,
): Promise<Ran> {
  const stop = new AbortController();
  const signal = AbortSignal.any([interruption, stop.signal, ...budget ? [budget.signal] : []]);
  const guest = setUpGuest(signal);
  const outcomes = new Map<Job, Outcome>();
  const withoutGuest: Job[] = [];
  const stopped = new Map<Job, number>();
  const background = new Set<Job>();
  const run = async (job: Job, cpu: number, backgroundUntil?: AbortSignal): Promise<void> => {
    const canRun = !job.needsGuest || await guest;
    if (signal.aborted) return;
    if (!canRun) return void withoutGuest.push(job);
    if (budget && job !== build && secondsOf(job.name) > budget.remainingSeconds()) return;
    if (backgroundUntil !== undefined) background.add(job);
    const earlier = job === build ? undefined : progress?.outcomeOf(job.title);
    const outcome = earlier ??
      await job.run({
        cpu,
        work,
        signal,
        isOnlyJob: jobs.length === 1,
        timeoutSeconds: timeoutOf(job.name),
        backgroundUntil,
      });
    if (budget?.signal.aborted) stopped.set(job, outcome.seconds);
    if (signal.aborted) return;
    outcomes.set(job, outcome);
    progress?.add(job.title, outcome);
    report(earlier === undefined ? job.title : `${job.title}, before the interruption`, outcome);
    if (outcome.failed > 0) failures.note(job.parts, "failed");
    else if (!options.isFiltered) failures.note(job.parts, "passed");
    if (outcome.failed === 0 && !options.isFiltered) passes?.note(job.parts);
    // After a failed build, the tests would judge an earlier program.
    if (outcome.failed > 0 && (options.failsFast || job === build)) stop.abort();
  };
  await schedule(build === undefined ? [] : [build], cpus, run);
  await schedule(jobs, cpus, run, { mayDefer: budget === undefined });
  await guest;
  const notRun = jobs.filter((job) => !outcomes.has(job) && !withoutGuest.includes(job));
  if (stop.signal.aborted && !interruption.aborted) {
    failures.note(notRun.flatMap(({ parts }) => parts), "not run");
  }
  if (notRun.length === 0) progress?.end();
  return { outcomes, withoutGuest, notRun, stopped, background };
}
