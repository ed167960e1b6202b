/**
 * Which jobs `--stale` runs. Pure.
 *
 * @module
 */
import type { Feature } from "../guests/kernel_probe.ts";
import type { Commit } from "./passes.ts";
import type { Choice } from "./prepare.ts";
import { JOBS_PER_CPU } from "./scheduler.ts";
import { tierOf } from "./sizes.ts";
import { nameOf, partsOf, type Place, planAllRuns } from "./test_plan.ts";
import { secondsOf } from "./times.ts";

/** The share of a budget that is planned for. The rest is for setup, the build, and jobs that run late. */
const PLANNED_SHARE = 0.85;

/** A job as the record of passes knows it. */
export interface TrackedJob {
  /** The job's name on every machine, whether or not the job needs the guest there. */
  readonly name: string;
  readonly parts: readonly string[];
  readonly place: Place;
  readonly seconds: number;
  readonly isInCi: boolean;
}

export function trackedJobs(
  { files, checks, includes, kernel }: Pick<Choice, "files" | "checks" | "includes" | "kernel">,
  missing: ReadonlySet<Feature> = new Set(),
): TrackedJob[] {
  const inCi = new Set(files.filter((file) => tierOf(file) !== "by-name").map(({ path }) => path));
  return [
    ...checks.map((name): TrackedJob => (
      { name, parts: [name], place: "host", seconds: secondsOf(name), isInCi: true }
    )),
    ...planAllRuns(files, missing, kernel).filter(includes).map((run) => ({
      name: nameOf(run),
      parts: partsOf(run),
      place: run.place,
      seconds: secondsOf(nameOf(run)),
      isInCi: partsOf(run).every((part) => inCi.has(part)),
    })),
  ];
}

/** What a run does with a job. `current`: it has passed at this commit, or recently enough. */
export type Verdict = "run" | "later" | "too long" | "current";

export interface StaleJob extends TrackedJob {
  readonly lastPass: Commit | undefined;
  readonly verdict: Verdict;
}

export interface StaleOptions {
  readonly passes: ReadonlyMap<string, Commit>;
  readonly commit: Commit | undefined;
  /** A pass at this commit or a later one is recent enough. */
  readonly since?: Commit | undefined;
  readonly minutes: number;
  readonly cpuCount: number;
}

/** All jobs, oldest pass first. Among equally old ones, those that CI leaves out come first, and then the longest. */
export function planStale(
  jobs: readonly TrackedJob[],
  { passes, commit, since, minutes, cpuCount }: StaleOptions,
): StaleJob[] {
  const budgetSeconds = minutes * 60 * PLANNED_SHARE;
  const passOf = ({ name }: TrackedJob): string => passes.get(name) ?? "";
  const chosen: TrackedJob[] = [];
  const verdictOf = (job: TrackedJob): Verdict => {
    if (passOf(job) === commit || (since !== undefined && passOf(job) >= since)) return "current";
    if (job.seconds > budgetSeconds) return "too long";
    return estimateSeconds([...chosen, job], cpuCount) > budgetSeconds ? "later" : "run";
  };
  return jobs.toSorted((a, b) =>
    passOf(a).localeCompare(passOf(b)) || Number(a.isInCi) - Number(b.isInCi) ||
    b.seconds - a.seconds
  ).map((job) => {
    const verdict = verdictOf(job);
    if (verdict === "run") chosen.push(job);
    return { ...job, lastPass: passes.get(job.name), verdict };
  });
}

/** How long the scheduler takes for these jobs. */
function estimateSeconds(jobs: readonly TrackedJob[], cpuCount: number): number {
  const cpus = Array.from({ length: cpuCount }, () => new Array<number>(JOBS_PER_CPU).fill(0));
  let exclusive = 0;
  for (const { place, seconds } of jobs) {
    if (place === "whole-host") {
      exclusive += seconds;
      continue;
    }
    // A guest waits for all lanes of a CPU, and any other job for one.
    const freeAt = (lanes: number[]): number => (place === "guest" ? Math.max : Math.min)(...lanes);
    const lanes = cpus.reduce((best, next) => freeAt(next) < freeAt(best) ? next : best);
    const start = freeAt(lanes);
    if (place === "guest") lanes.fill(start + seconds);
    else lanes[lanes.indexOf(start)] = start + seconds;
  }
  return exclusive + Math.max(...cpus.flat());
}

/** The table that `--stale --list` prints. */
export function formatPlan(plan: readonly StaleJob[]): string[] {
  const row = (pass: string, seconds: string, verdict: string, name: string): string =>
    `${pass.padEnd(33)}  ${seconds.padStart(7)}  ${verdict.padEnd(8)}  ${name}`;
  return [
    row("LAST PASS", "SECONDS", "PLAN", "JOB"),
    ...plan.map((job) => row(job.lastPass ?? "never", `${job.seconds}`, job.verdict, job.name)),
  ];
}

/** Says what a plan leaves out. No run with this budget will ever start a job that is too long. */
export function leftOutOfPlan(plan: readonly StaleJob[]): string[] {
  const { later = [], "too long": long = [] } = Object.groupBy(plan, ({ verdict }) => verdict);
  const minutes = Math.ceil(Math.max(...long.map(({ seconds }) => seconds)) / PLANNED_SHARE / 60);
  const names = long.length > 5 ? `${long.length} jobs` : long.map(({ name }) => name).join("; ");
  return [
    ...later.length > 0 ? [`Left for a later run: ${later.length} of ${plan.length} jobs.`] : [],
    ...long.length > 0 ? [`Too long for this budget: ${names}. Use --stale ${minutes}.`] : [],
  ];
}
