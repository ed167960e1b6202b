/**
 * Shares the CPUs among jobs.
 *
 * @module
 */
import type { Place } from "./test_plan.ts";

/** Maximum number of jobs in this kernel at a time on one CPU. Most of them wait half of the time. */
const JOBS_PER_CPU = 2;

/**
 * Runs all jobs, in their order as far as possible. A guest has a CPU for itself, because sharing one makes it fifteen
 * times as slow. The later half of the CPUs prefers guests, the others prefer jobs in this kernel; when none are left,
 * each CPU takes the other kind. Jobs that need the whole host come last, one by one.
 */
export async function schedule<Job extends { readonly place: Place }>(
  jobs: readonly Job[],
  cpus: readonly number[],
  run: (job: Job, cpu: number) => Promise<void>,
): Promise<void> {
  const drain = async (queue: Job[], cpu: number): Promise<void> => {
    for (let job = queue.shift(); job !== undefined; job = queue.shift()) await run(job, cpu);
  };
  const { host = [], guest = [], "whole-host": alone = [] } = Object.groupBy(
    jobs,
    ({ place }) => place,
  );
  await Promise.all(cpus.map(async (cpu, index) => {
    if (index >= cpus.length / 2) await drain(guest, cpu);
    await Promise.all(Array.from({ length: JOBS_PER_CPU }, async (_, turn) => {
      // Each CPU gets one job before any gets its second.
      if (turn > 0) await new Promise((resolve) => setTimeout(resolve));
      await drain(host, cpu);
    }));
    await drain(guest, cpu);
  }));
  await drain(alone, cpus[0] ?? 0);
}
