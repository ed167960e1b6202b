/**
 * Runs the tests; `request.ts` has the usage. Started by `scripts/test` and by `deno task test`.
 *
 * @module
 */
import { rmSync } from "node:fs";
import process from "node:process";
import { availableCpus, onInterrupt } from "./child.ts";
import { fillDenoCache } from "./deno_cache.ts";
import { Failures } from "./failures.ts";
import { type Outcome, staticTitles } from "./jobs.ts";
import { choose, prepare, type Prepared } from "./prepare.ts";
import { isPrivileged } from "./privileges.ts";
import { Progress, runName } from "./progress.ts";
import { parseRequest, type Request, usage } from "./request.ts";
import { RunDirectory } from "./run_directory.ts";
import { type Ran, runJobs, type RunOptions } from "./run_jobs.ts";
import { leftOutBy } from "./sizes.ts";
import { isOnPath } from "./supplies.ts";
import { allTestFiles, pathsIn } from "./test_files.ts";
import { groupOf, suiteOf } from "./test_plan.ts";
import { doublings, saveTimes } from "./times.ts";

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
  const name = runName([{ ...request, continues: false, failsFast: false }, variables], [
    ...pathsIn("src", "scripts", "tests", "docs", "examples", "prometheus", ".github"),
    ...["main.ts", "deno.json", "deno.lock", "README.md", "CONTRIBUTING.md"],
  ]);
  return new Progress(`dist/test-runs/${name}.json`, request);
}

/** Each form and each release of Debian has its own list, because a test may fail with only one of them. */
function failuresOf(form: string, release = "usual"): Failures {
  const dist = Deno.env.get("AGENT_DIST") ?? "dist";
  return new Failures(`${dist}/test-runs/failed-${form}-${release}.json`);
}

/** `deno task test` may run in a tree that the user cannot write to. */
function tolerant(failures: Failures): RunOptions["failures"] {
  return {
    note(parts, result) {
      try {
        failures.note(parts, result);
      } catch (error) {
        console.log(`--failed will not know this result: ${error}`);
      }
    },
  };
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

async function main(): Promise<number> {
  if (Deno.args.includes("--help")) {
    console.log(usage);
    return 0;
  }
  if (Deno.build.os !== "linux") throw new Error("the agent and its tests run only on Linux");
  const all = allTestFiles();
  const suites = ["static", ...new Set(all.map(({ path }) => suiteOf(path)))];
  const request = parseRequest(Deno.args, suites);
  const form = request.form ?? Deno.env.get("AGENT_FORM") ?? "self-extracting";
  const failures = failuresOf(form, request.release);
  const choice = choose(all, request, request.onlyFailed ? failures.read() : undefined);
  if (request.lists) {
    for (const { path } of choice.files) console.log(path);
    return 0;
  }
  if (request.onlyFailed && choice.files.length + choice.checks.length === 0) {
    throw new Error("--failed has nothing to run: none of these tests has failed since it passed");
  }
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
  const ran = await runInterruptibly(prepared, {
    failsFast: request.failsFast,
    isFiltered: choice.testName !== undefined,
    progress,
    failures: tolerant(failures),
  });
  if (typeof ran === "number") {
    if (progress !== undefined) console.log("Interrupted. To go on, repeat it with --continue.");
    return ran;
  }
  const { outcomes, notRun } = ran;
  const unable = new Map(prepared.unable);
  for (const { title } of ran.withoutGuest) unable.set(title, "guest");
  if (request.coverage) await reportCoverage();
  const sum = (count: "passed" | "failed" | "cases" | "seconds", jobs = [...outcomes.keys()]) =>
    jobs.reduce((total, job) => total + (outcomes.get(job)?.[count] ?? 0), 0);
  if (request.savesTimes && choice.testName === undefined) {
    const passed = prepared.jobs.filter((job) => outcomes.get(job)?.failed === 0);
    const groups = [...Map.groupBy(passed, ({ group }) => group)];
    const known = new Set([...all.map(groupOf), ...staticTitles]);
    const measured = new Map(groups.map(([group, jobs]) => [group, sum("seconds", jobs)]));
    for (const line of doublings(measured)) console.log(line);
    saveTimes(measured, known);
  }
  if (request.onlyFailed) console.log("Left out: all that has passed, perhaps before an edit.");
  else if (request.size !== undefined && request.filter === undefined) {
    for (const line of leftOutBy(all, request.size)) console.log(line);
  }
  if (unable.size > 0) console.log(unableLine(unable));
  if (notRun.length > 0) console.log(`Not run after that failure: ${notRun.length} jobs.`);
  if (sum("failed") > 0) console.log(repeatLine(request));
  // What was asked for by name has to run. So has everything on a machine where it can be installed.
  const isExcused = request.size === "quick" ||
    request.size === "main" && !(isPrivileged() && isOnPath("apt-get"));
  const faults = sum("failed") + (isExcused ? 0 : unable.size);
  // A run without any test is a mistake in the filter or in the tree, never a success.
  const failed = faults + sum("passed", [...prepared.jobs]) === 0 ? 1 : faults;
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
