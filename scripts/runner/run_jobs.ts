/**
 * Runs the jobs of one request, and keeps the records that later runs read.
 *
 * @module
 */
import type { Failures } from "./failures.ts";
import type { Job, Outcome } from "./jobs.ts";
import type { Prepared } from "./prepare.ts";
import type { Progress } from "./progress.ts";
import { schedule } from "./scheduler.ts";
import { timeoutOf } from "./times.ts";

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
  readonly report: (title: string, outcome: Outcome) => void;
}

export interface Ran {
  readonly outcomes: ReadonlyMap<Job, Outcome>;
  /** The jobs for which no guest could be had. */
  readonly withoutGuest: readonly Job[];
  /** The jobs that a failure has stopped, or kept from starting. */
  readonly notRun: readonly Job[];
}

/** The guest is set up beside the first jobs, because its kernel modules take minutes to build. */
export async function runJobs(
  { build, jobs, setUpGuest }: Omit<Prepared, "unable">,
  { cpus, work, interruption, progress, failures, report, ...options }: RunOptions,
): Promise<Ran> {
  const stop = new AbortController();
  const signal = AbortSignal.any([interruption, stop.signal]);
  const guest = setUpGuest(signal);
  const outcomes = new Map<Job, Outcome>();
  const withoutGuest: Job[] = [];
  const run = async (job: Job, cpu: number): Promise<void> => {
    const canRun = !job.needsGuest || await guest;
    if (signal.aborted) return;
    if (!canRun) return void withoutGuest.push(job);
    const earlier = job === build ? undefined : progress?.outcomeOf(job.title);
    const outcome = earlier ??
      await job.run({ cpu, work, signal, timeoutSeconds: timeoutOf(job.group) });
    if (signal.aborted) return;
    outcomes.set(job, outcome);
    progress?.add(job.title, outcome);
    report(earlier === undefined ? job.title : `${job.title}, before the interruption`, outcome);
    if (outcome.failed > 0) failures.note(job.parts, "failed");
    else if (!options.isFiltered) failures.note(job.parts, "passed");
    // After a failed build, the tests would judge an earlier program.
    if (outcome.failed > 0 && (options.failsFast || job === build)) stop.abort();
  };
  await schedule(build === undefined ? [] : [build], cpus, run);
  await schedule(jobs, cpus, run);
  await guest;
  const notRun = jobs.filter((job) => !outcomes.has(job) && !withoutGuest.includes(job));
  if (!interruption.aborted) failures.note(notRun.flatMap(({ parts }) => parts), "not run");
  if (notRun.length === 0) progress?.end();
  return { outcomes, withoutGuest, notRun };
}
