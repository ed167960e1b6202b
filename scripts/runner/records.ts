/**
 * Decides what a run may write to the runner's records: progress, failures, passes and times.
 *
 * @module
 */
import { Failures } from "./failures.ts";
import { staticTitles } from "./jobs.ts";
import { Passes } from "./passes.ts";
import { isPrivileged } from "./privileges.ts";
import { Progress, runName } from "./progress.ts";
import type { Request } from "./request.ts";
import type { Ran } from "./run_jobs.ts";
import { trackedJobs } from "./stale.ts";
import { pathsIn } from "./test_files.ts";
import { nameOf, planAllRuns, type TestFile } from "./test_plan.ts";
import { doublings, hasTime, saveTimes, secondsOf } from "./times.ts";

const DIST = Deno.env.get("AGENT_DIST") ?? "dist";
/** The variables that make tests use a different program, or run more or less than usual. */
const VARIATIONS =
  /^(AGENT|AGENT_LAB_RELEASE|KILLS|PARTS|PODS|RECORD|WALK.*|(.*_)?SEEDS?|POSTGRES_RESTARTS|SPOKES_RUNS)$/;

/** The two small sizes keep no progress: they are short, and run in a tree that the user may not own. */
export function progressOf(request: Request): Progress | undefined {
  if (request.size === "quick" || request.size === "main" || !isPrivileged()) return undefined;
  if (request.staleMinutes !== undefined) return undefined;
  const variables = Object.entries(Deno.env.toObject())
    .filter(([name]) => /^(AGENT|WALK)|_SEEDS$/.test(name)).sort();
  const name = runName([{ ...request, continues: false, failsFast: false }, variables], [
    ...pathsIn("src", "scripts", "tests", "docs", "examples", "prometheus", ".github"),
    ...["main.ts", "deno.json", "deno.lock", "README.md", "CONTRIBUTING.md"],
  ]);
  return new Progress(`dist/test-runs/${name}.json`, request);
}

/** Each form and each release of Debian has its own list, because a test may fail with only one of them. */
export function failuresOf(form: string, release = "usual"): Failures {
  return new Failures(`${DIST}/test-runs/failed-${form}-${release}.json`);
}

export function passesOf(files: readonly TestFile[]): Passes {
  const jobs = trackedJobs({
    files,
    checks: staticTitles,
    includes: () => true,
    kernel: undefined,
  });
  return new Passes({ checkout: ".", dist: DIST }, jobs);
}

/** The variable that makes this run differ from the usual one, whose passes alone are recorded. */
export function variationIn(env: Readonly<Record<string, string>>): string | undefined {
  if (env.AGENT_FORM !== "self-extracting") return "AGENT_FORM";
  return Object.keys(env).find((name) => VARIATIONS.test(name));
}

/** `deno task test` may run in a tree that the user cannot write to. */
export function tolerant<Args extends unknown[]>(
  option: string,
  record: { note(...args: Args): void },
): { note(...args: Args): void } {
  let hasWarned = false;
  return {
    note(...args) {
      try {
        record.note(...args);
      } catch (error) {
        if (!hasWarned) console.log(`${option} will not know the results of this run: ${error}`);
        hasWarned = true;
      }
    },
  };
}

/**
 * Saves the times of a run: all with `--save-times`, and otherwise those that `--stale` lacks for its next plan.
 *
 * @returns a line for each time that has doubled
 */
export function recordTimes(ran: Ran, { savesTimes }: Request, all: readonly TestFile[]): string[] {
  const measured = new Map<string, number>();
  for (const [job, { failed, seconds }] of ran.outcomes) {
    if (failed > 0 || ran.background.has(job) || (!savesTimes && hasTime(job.name))) continue;
    measured.set(job.name, seconds);
  }
  // Otherwise a job that outlasts the budget would be started and stopped in every run.
  for (const [{ name }, seconds] of ran.stopped) {
    if (seconds > secondsOf(name)) measured.set(name, seconds);
  }
  saveTimes(measured, new Set([...planAllRuns(all).map(nameOf), ...staticTitles]));
  return doublings(measured);
}
