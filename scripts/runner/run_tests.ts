/**
 * Runs the tests; `request.ts` has the usage. Started by `scripts/test` and by `deno task test`.
 *
 * @module
 */
import { rmSync } from "node:fs";
import process from "node:process";
import { availableCpus, onInterrupt } from "./child.ts";
import { fillDenoCache } from "./deno_cache.ts";
import type { Job, Outcome } from "./jobs.ts";
import { choose, prepare, type Prepared } from "./prepare.ts";
import { isPrivileged } from "./privileges.ts";
import { Progress, runName } from "./progress.ts";
import { parseRequest, type Request, usage } from "./request.ts";
import { RunDirectory } from "./run_directory.ts";
import { schedule } from "./scheduler.ts";
import { leftOutBy } from "./sizes.ts";
import { isOnPath } from "./supplies.ts";
import { allTestFiles, pathsIn } from "./test_files.ts";
import { suiteOf } from "./test_plan.ts";
import { saveTimes } from "./times.ts";

const COVERAGE = `${Deno.cwd()}/dist/coverage`;

function report(title: string, { passed, failed, seconds, details }: Outcome): void {
  if (failed > 0) console.log(details);
  const verdict = failed > 0 ? "FAILED" : "ok";
  console.log(`${verdict} ${title}: ${passed} passed, ${failed} failed (${seconds.toFixed(1)} s)`);
}

/** The two small sizes keep no progress: they are short, and run in a tree that the user may not own. */
function progressOf(request: Request): Progress | undefined {
  if (request.size === "quick" || request.size === "main" || !isPrivileged()) return undefined;
  const variables = Object.entries(Deno.env.toObject())
    .filter(([name]) => /^(AGENT|WALK)|_SEEDS$/.test(name)).sort();
  const name = runName([{ ...request, continues: false }, variables], [
    ...pathsIn("src", "scripts", "tests", "docs", "examples", "prometheus", ".github"),
    ...["main.ts", "deno.json", "deno.lock", "README.md", "CONTRIBUTING.md"],
  ]);
  return new Progress(`dist/test-runs/${name}.json`, request);
}

/** The outcomes of all jobs, or the exit status of an interruption. */
async function runJobs(
  { build, jobs }: Prepared,
  progress: Progress | undefined,
): Promise<Map<Job, Outcome> | number> {
  const interruption = new AbortController();
  const { signal } = interruption;
  // Listens before there is anything to clean up.
  using stack = new DisposableStack();
  stack.defer(onInterrupt((status) => interruption.abort(status)));
  const work = stack.use(new RunDirectory("agent-test")).path;
  // Tests that run a command as a plain user must be able to pass through this directory.
  Deno.chmodSync(work, 0o711);
  const outcomes = new Map<Job, Outcome>();
  const run = async (job: Job, cpu: number): Promise<void> => {
    if (signal.aborted) return;
    const earlier = job === build ? undefined : progress?.outcomeOf(job.title);
    const outcome = earlier ?? await job.run({ cpu, work, signal });
    if (signal.aborted) return;
    outcomes.set(job, outcome);
    progress?.add(job.title, outcome);
    report(earlier === undefined ? job.title : `${job.title}, before the interruption`, outcome);
  };
  await schedule(build === undefined ? [] : [build], availableCpus(), run);
  // After a failed build, the tests would judge an earlier program.
  if (outcomes.values().some(({ failed }) => failed > 0)) return outcomes;
  await schedule(jobs, availableCpus(), run);
  if (signal.aborted) return signal.reason;
  progress?.end();
  return outcomes;
}

async function reportCoverage(): Promise<void> {
  const only = ["--include=/src/", "--exclude=_test\\.ts$|/testing/"];
  for (const format of [[], ["--html"]]) {
    const args = ["coverage", ...format, ...only, COVERAGE];
    const { success } = await new Deno.Command(Deno.execPath(), { args }).spawn().status;
    if (!success) throw new Error("deno coverage failed: its message is above");
  }
}

function unableLine({ unable }: Prepared): string {
  const parts = [...Map.groupBy(unable.keys(), (name) => unable.get(name))].map(([lack, names]) =>
    `${names.length > 3 ? `${names.length} files` : names.join(", ")} (no ${lack})`
  );
  return `Could not run here: ${parts.join("; ")}.`;
}

async function main(): Promise<number> {
  if (Deno.args.includes("--help")) {
    console.log(usage);
    return 0;
  }
  if (Deno.build.os !== "linux") throw new Error("the agent and its tests run only on Linux");
  const all = allTestFiles();
  const suites = ["static", ...new Set(all.map(({ path }) => suiteOf(path)))];
  const request = parseRequest(Deno.args, suites);
  const choice = choose(all, request);
  if (request.lists) {
    for (const { path } of choice.files) console.log(path);
    return 0;
  }
  const form = request.form ?? Deno.env.get("AGENT_FORM") ?? "self-extracting";
  Deno.env.set("AGENT_FORM", form);
  if (request.release !== undefined) Deno.env.set("AGENT_LAB_RELEASE", request.release);
  if (request.coverage) rmSync(COVERAGE, { recursive: true, force: true });
  await fillDenoCache();
  const prepared = await prepare(choice, {
    mayFetch: request.size !== "quick",
    form,
    coverage: request.coverage ? COVERAGE : undefined,
  });
  const progress = progressOf(request);
  const outcomes = await runJobs(prepared, progress);
  if (typeof outcomes === "number") {
    if (progress !== undefined) console.log("Interrupted. To go on, repeat it with --continue.");
    return outcomes;
  }
  if (request.coverage) await reportCoverage();
  const sum = (count: "passed" | "failed" | "cases" | "seconds", jobs = [...outcomes.keys()]) =>
    jobs.reduce((total, job) => total + (outcomes.get(job)?.[count] ?? 0), 0);
  if (request.savesTimes) {
    const groups = [...Map.groupBy(prepared.jobs, ({ group }) => group)];
    saveTimes(new Map(groups.map(([group, jobs]) => [group, sum("seconds", jobs)])));
  }
  if (request.size !== undefined && request.filter === undefined) {
    for (const line of leftOutBy(all, request.size)) console.log(line);
  }
  if (prepared.unable.size > 0) console.log(unableLine(prepared));
  // What was asked for by name has to run. So has everything on a machine where it can be installed.
  const isExcused = request.size === "quick" ||
    request.size === "main" && !(isPrivileged() && isOnPath("apt-get"));
  const failures = sum("failed") + (isExcused ? 0 : prepared.unable.size);
  // A run without any test is a mistake in the filter or in the tree, never a success.
  const failed = failures + sum("passed", [...prepared.jobs]) === 0 ? 1 : failures;
  const cases = request.suite !== undefined && sum("cases") > 0 ? `, ${sum("cases")} cases` : "";
  console.log(`${sum("passed")} passed, ${failed} failed${cases}`);
  return failed > 0 ? 1 : 0;
}

try {
  Deno.exit(await main());
} catch (error) {
  process.stderr.write(`test: ${error instanceof Error ? error.message : error}\n`);
  Deno.exit(1);
}
