/**
 * Shares the CPUs among jobs.
 *
 * @module
 */
import type { Place } from "./test_plan.ts";

/** Maximum number of jobs in this kernel at a time on one CPU. Most of them wait half of the time. */
export const JOBS_PER_CPU = 2;

export interface Schedulable {
  readonly place: Place;
  /** Whether it only computes and has no real timers, so that it can be starved without harm. */
  readonly isBatch?: boolean;
}

/**
 * Runs all jobs, in their order as far as possible. A guest has a CPU for itself, because sharing one makes it fifteen
 * times as slow. The later half of the CPUs prefers guests, the others prefer jobs in this kernel; when none are left,
 * each CPU takes the other kind. Jobs that need the whole host come last, one by one.
 *
 * Batch jobs fill the time in which the others wait: each CPU runs one in the background, at the lowest priority. The
 * signal `backgroundUntil` ends that when the CPU has no other kind of job left.
 *
 * Without `mayDefer`, nothing runs in the background, and jobs that need the whole host come first. A deadline would
 * otherwise cut off the same jobs in every run.
 */
export async function schedule<Job extends Schedulable>(
  jobs: readonly Job[],
  cpus: readonly number[],
  run: (job: Job, cpu: number, backgroundUntil?: AbortSignal) => Promise<void>,
  { mayDefer = true }: { readonly mayDefer?: boolean } = {},
): Promise<void> {
  const drain = async (queue: Job[], cpu: number, backgroundUntil?: AbortSignal): Promise<void> => {
    for (let job = queue.shift(); job !== undefined; job = queue.shift()) {
      await run(job, cpu, backgroundUntil?.aborted ? undefined : backgroundUntil);
    }
  };
  const hasGaps = mayDefer && jobs.some(({ isBatch }) => !isBatch);
  const { host = [], guest = [], batch = [], "whole-host": alone = [] } = Object.groupBy(
    jobs,
    ({ place, isBatch }) => hasGaps && isBatch && place === "host" ? "batch" : place,
  );
  const runForeground = async (cpu: number, index: number): Promise<void> => {
    if (index >= cpus.length / 2) await drain(guest, cpu);
    await Promise.all(Array.from({ length: JOBS_PER_CPU }, async (_, turn) => {
      // Each CPU gets one job before any gets its second.
      if (turn > 0) await new Promise((resolve) => setTimeout(resolve));
      await drain(host, cpu);
    }));
    await drain(guest, cpu);
  };
  if (!mayDefer) await drain(alone, cpus[0] ?? 0);
  await Promise.all(cpus.flatMap((cpu, index) => {
    const idle = new AbortController();
    return [runForeground(cpu, index).finally(() => idle.abort()), drain(batch, cpu, idle.signal)];
  }));
  await drain(alone, cpus[0] ?? 0);
}
