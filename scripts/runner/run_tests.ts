/**
 * Runs the tests; `request.ts` has the usage. Started by `scripts/test` and by `deno task test`.
 *
 * @module
 */
import { rmSync } from "node:fs";
import process from "node:process";
import { features, missingFeatures } from "../guests/kernel_probe.ts";
import { budgetOf, setUpWithin } from "./budget.ts";
import { availableCpus, onInterrupt } from "./child.ts";
import { fillDenoCache } from "./deno_cache.ts";
import type { Failures } from "./failures.ts";
import type { Outcome } from "./jobs.ts";
import { commitAt, type Passes, RECORD } from "./passes.ts";
import { type Choice, choose, narrow, prepare, type Prepared } from "./prepare.ts";
import { isPrivileged } from "./privileges.ts";
import { failuresOf, passesOf, progressOf, recordTimes, tolerant, variationIn } from "./records.ts";
import { parseRequest, type Request, usage } from "./request.ts";
import { RunDirectory } from "./run_directory.ts";
import { type Ran, runJobs, type RunOptions } from "./run_jobs.ts";
import { leftOutBy } from "./sizes.ts";
import { formatPlan, leftOutOfPlan, planStale, trackedJobs } from "./stale.ts";
import { isOnPath } from "./supplies.ts";
import { allTestFiles } from "./test_files.ts";
import { suiteOf, type TestFile } from "./test_plan.ts";

const COVERAGE = `${Deno.cwd()}/dist/coverage`;

function report(title: string, { passed, failed, seconds, details }: Outcome): void {
  if (failed > 0) console.log(details);
  const verdict = failed > 0 ? "FAILED" : "ok";
  console.log(`${verdict} ${title}: ${passed} passed, ${failed} failed (${seconds.toFixed(1)} s)`);
}

/** The outcomes of all jobs, or the exit status of an interruption. */
async function runInterruptibly(
  prepared: Prepared,
  options: Omit<RunOptions, "cpus" | "work" | "interruption" | "report">,
): Promise<Ran | number> {
  const controller = new AbortController();
  const interruption = controller.signal;
  // Listens before there is anything to clean up.
  using stack = new DisposableStack();
  stack.defer(onInterrupt((status) => controller.abort(status)));
  const work = stack.use(new RunDirectory("agent-test")).path;
  // Tests that run a command as a plain user must be able to pass through this directory.
  Deno.chmodSync(work, 0o711);
  const cpus = availableCpus();
  const ran = await runJobs(prepared, { ...options, cpus, work, interruption, report });
  return interruption.aborted ? interruption.reason : ran;
}

async function reportCoverage(): Promise<void> {
  const only = ["--include=/src/", "--exclude=_test\\.ts$|/testing/"];
  for (const format of [[], ["--html"]]) {
    const args = ["coverage", ...format, ...only, COVERAGE];
    const { success } = await new Deno.Command(Deno.execPath(), { args }).spawn().status;
    if (!success) throw new Error("deno coverage failed: its message is above");
  }
}

function unableLine(unable: Prepared["unable"]): string {
  const parts = [...Map.groupBy(unable.keys(), (name) => unable.get(name))].map(([lack, names]) =>
    `${names.length > 3 ? `${names.length} files` : names.join(", ")} (no ${lack})`
  );
  return `Could not run here: ${parts.join("; ")}.`;
}

/** The command that runs what has failed in this request. */
function repeatLine({ form, release }: Request): string {
  const options = Object.entries({ form, release })
    .flatMap(([name, value]) => value === undefined ? [] : [` --${name} ${value}`]);
  return `To run only what has not passed: ./scripts/test --failed${options.join("")}`;
}

/** What all steps of one invocation share. */
interface Invocation {
  readonly request: Request;
  readonly all: readonly TestFile[];
  readonly form: string;
  readonly failures: Failures;
  readonly passes: Passes;
}

function savePasses(passes: Passes, clones?: readonly string[]): void {
  console.log(`Newer passes saved in ${RECORD}: ${passes.save(clones)}.`);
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
  const passes = passesOf(all);
  if (request.passesFrom !== undefined) {
    savePasses(passes, request.passesFrom);
    return 0;
  }
  const form = request.form ?? Deno.env.get("AGENT_FORM") ?? "self-extracting";
  Deno.env.set("AGENT_FORM", form);
  if (request.release !== undefined) Deno.env.set("AGENT_LAB_RELEASE", request.release);
  const failures = failuresOf(form, request.release);
  const choice = choose(all, request, request.onlyFailed ? failures.read() : undefined);
  const invocation = { request, all, form, failures, passes };
  if (request.staleMinutes !== undefined) {
    return await runStale(choice, request.staleMinutes, invocation);
  }
  if (request.lists) {
    for (const { path } of choice.files) console.log(path);
    return 0;
  }
  if (request.onlyFailed && choice.files.length + choice.checks.length === 0) {
    throw new Error("--failed has nothing to run: none of these tests has failed since it passed");
  }
  const leftOut = request.onlyFailed
    ? ["Left out: all that has passed, perhaps before an edit."]
    : request.size !== undefined && request.filter === undefined
    ? leftOutBy(all, request.size)
    : [];
  return await runChoice(choice, leftOut, invocation);
}

async function runStale(whole: Choice, minutes: number, invocation: Invocation): Promise<number> {
  const { request, passes, passes: { commit } } = invocation;
  if (whole.testName !== undefined) {
    throw new Error(`--stale runs whole files, and no path contains "${whole.testName}"`);
  }
  const jobs = trackedJobs(whole, new Set(await missingFeatures(features)));
  const cpuCount = availableCpus().length;
  const since = request.since === undefined ? undefined : commitAt(Deno.cwd(), request.since);
  if (request.since !== undefined && since === undefined) {
    throw new Error(`--since ${request.since} is not a commit`);
  }
  const plan = planStale(jobs, { passes: passes.read(), commit, since, minutes, cpuCount });
  if (request.lists) {
    console.log(formatPlan(plan).join("\n"));
    return 0;
  }
  const variation = variationIn(Deno.env.toObject());
  if (variation !== undefined) throw new Error(`--stale runs the usual tests: unset ${variation}`);
  if (commit === undefined) {
    console.log("This is not a clean git checkout: no pass will be recorded.");
  }
  const parts = plan.flatMap(({ verdict, parts }) => verdict === "run" ? parts : []);
  const leftOut = leftOutOfPlan(plan);
  if (parts.length > 0) return await runChoice(narrow(whole, new Set(parts)), leftOut, invocation);
  if (leftOut.length > 0) throw new Error(`nothing to run. ${leftOut.join(" ")}`);
  savePasses(passes);
  const when = since === undefined ? "at this commit" : `since ${request.since}`;
  console.log(`Every job has passed ${when}.\n0 passed, 0 failed`);
  return 0;
}

/** Sets up, runs, and prints the summary with the lines `leftOut`. Returns the exit status. */
async function runChoice(
  choice: Choice,
  leftOut: readonly string[],
  { request, all, form, failures, passes }: Invocation,
): Promise<number> {
  const budget = request.staleMinutes === undefined ? undefined : budgetOf(request.staleMinutes);
  if (request.coverage) rmSync(COVERAGE, { recursive: true, force: true });
  await setUpWithin(budget, fillDenoCache());
  const prepared = await setUpWithin(
    budget,
    prepare(choice, {
      mayFetch: request.size !== "quick",
      signal: budget?.signal,
      form,
      coverage: request.coverage ? COVERAGE : undefined,
    }),
  );
  const progress = progressOf(request);
  const ran = await runInterruptibly(prepared, {
    failsFast: request.failsFast,
    isFiltered: choice.testName !== undefined,
    progress,
    failures: tolerant("--failed", failures),
    passes: variationIn(Deno.env.toObject()) ? undefined : tolerant("--stale", passes),
    budget,
  });
  if (typeof ran === "number") {
    if (progress !== undefined) console.log("Interrupted. To go on, repeat it with --continue.");
    return ran;
  }
  const { outcomes, notRun } = ran;
  const unable = new Map(prepared.unable);
  for (const { title } of ran.withoutGuest) unable.set(title, "guest");
  if (request.coverage) await reportCoverage();
  const sum = (count: "passed" | "failed" | "cases", jobs = [...outcomes.keys()]) =>
    jobs.reduce((total, job) => total + (outcomes.get(job)?.[count] ?? 0), 0);
  if ((request.savesTimes || budget !== undefined) && choice.testName === undefined) {
    for (const line of recordTimes(ran, request, all)) console.log(line);
  }
  if (budget !== undefined) savePasses(passes);
  for (const { title } of ran.stopped.keys()) {
    console.log(`Stopped when the time ran out: ${title}`);
  }
  for (const line of leftOut) console.log(line);
  if (unable.size > 0) console.log(unableLine(unable));
  const unfinished = budget === undefined
    ? "Not run after that failure"
    : "Planned but not finished";
  if (notRun.length > 0) console.log(`${unfinished}: ${notRun.length} jobs.`);
  if (sum("failed") > 0) console.log(repeatLine(request));
  // What was asked for by name has to run. So has everything on a machine where it can be installed.
  const isExcused = request.size === "quick" ||
    request.size === "main" && !(isPrivileged() && isOnPath("apt-get"));
  const faults = sum("failed") + (isExcused ? 0 : unable.size);
  // A run without any test is a mistake in the filter or in the tree, never a success.
  const failed = faults + sum("passed", [...prepared.jobs]) === 0 ? 1 : faults;
  if (failed > faults && choice.testName !== undefined) {
    console.log(`No test that ran has "${choice.testName}" in its path or its name.`);
  }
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
