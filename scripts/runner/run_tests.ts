/**
 * Runs the tests; see `usage`. Started by `scripts/test`, which sets up what is missing first.
 *
 * @module
 */
import process from "node:process";
import { features, missingFeatures } from "../guests/kernel_probe.ts";
import { type StockKernel, stockKernels } from "../guests/stock_kernels.ts";
import { mustRun } from "../packing/commands.ts";
import { availableCpus, Child, onInterrupt } from "./child.ts";
import { RunDirectory } from "./run_directory.ts";
import {
  casesOf,
  filesOf,
  namedOnly,
  planKernelRuns,
  planRuns,
  planRunsByName,
  readReport,
  runsByName,
  suiteOf,
  type TestFile,
  type TestRun,
} from "./test_plan.ts";

const usage = `Usage: scripts/test [SUITE] [FILTER] [--release trixie|sid]

Runs the tests of all suites, or of one: static (format, lint, types, documentation, layers), unit (beside the
code in src and scripts), or a folder of tests. Some suites run only when they are named; the output lists
them. FILTER is a part of a file's path, or else of a test's name. In the suite kernels it can also be
one of ${
  stockKernels.join(", ")
}. The filter "by-name" chooses what the usual run leaves out of a suite.

The first line of a test file names its needs ("// needs: root esp netem"). If this kernel lacks one of them,
the file runs in a User Mode Linux guest. Files with "by-name" run only when their suite is named. Then
files that need "real-hosts" run twice: on bare hosts, and on hosts with a firewall, tunnels and other things that
hosts in use have.

With --release, the suite containers uses Docker and Podman of that release of Debian.

The last line is "N passed, N failed"; the exit status is 1 if any failed. After a named suite with a table
of generated cases, such as security, that line ends with their number.`;

const limitSeconds = 1500;

/** One command to run; its result is shown at its end. */
interface Job {
  readonly title: string;
  /** In this kernel or in a guest. */
  readonly place: TestRun["place"];
  run(cpu: number): Promise<Result>;
}

interface Result {
  readonly passed: number;
  readonly failed: number;
  readonly problems: readonly string[];
  readonly output: string;
}

const children = new Set<Child>();
let interrupted: number | undefined;

/** Runs a command to its end, with both outputs as one text. */
async function capture(
  command: readonly string[],
  options: { cpu?: number; env?: Record<string, string>; apart?: "machine" | "processes" },
): Promise<{ status: number; output: string }> {
  if (interrupted !== undefined) return { status: interrupted, output: "" };
  const child = new Child(command, {
    ...options,
    env: { ...Deno.env.toObject(), NO_COLOR: "1", ...options.env },
    stdio: ["ignore", "pipe", "pipe"],
  });
  children.add(child);
  const parts: Uint8Array[] = [];
  for (const stream of [child.process.stdout, child.process.stderr]) {
    stream?.on("data", (part: Uint8Array) => parts.push(part));
  }
  const timer = setTimeout(() => {
    parts.push(new TextEncoder().encode(`\nended after ${limitSeconds} s, its limit\n`));
    void child.end({ graceMs: 3000 });
  }, limitSeconds * 1000);
  const status = await child.status;
  clearTimeout(timer);
  children.delete(child);
  return {
    status,
    output: new TextDecoder().decode(await new Blob(parts.map((part) => part.slice())).bytes()),
  };
}

/** A command that is itself one test. */
function checkJob(title: string, command: readonly string[]): Job {
  return {
    title,
    place: "host",
    run: async (cpu) => {
      const { status, output } = await capture(command, { cpu });
      return { passed: status === 0 ? 1 : 0, failed: status === 0 ? 0 : 1, problems: [], output };
    },
  };
}

function staticJobs(deno: string): Job[] {
  return [
    checkJob("static: format", [deno, "fmt", "--check"]),
    checkJob("static: lint", [deno, "lint"]),
    checkJob("static: types", [deno, "task", "check-types"]),
    checkJob("static: types of the page", [deno, "task", "check-page"]),
    checkJob("static: documentation", [deno, "task", "check-docs"]),
    checkJob("static: layers", [deno, "task", "check-layers"]),
  ];
}

/** One `deno test`, in this kernel (away from this machine's network and /run) or in the guest. */
function testJob(deno: string, work: string, run: TestRun, filter: string | undefined): Job {
  const name = run.title.replaceAll(/\W+/g, "-");
  const report = `${work}/${name}.xml`;
  // All files are in one module graph, so that shared modules are loaded only once.
  const entry = `${work}/${name}_test.ts`;
  const imports = run.files.map((file) =>
    `import ${JSON.stringify(`file://${Deno.cwd()}/${file}`)};\n`
  );
  Deno.writeTextFileSync(entry, imports.join(""));
  // A host keeps only two programs unpacked. A third one would delete what the other tests are using.
  const runtime = `${work}/runtime${run.suite === "upgrade" ? `-${name}` : ""}`;
  const options = filter === undefined ? [] : [`--filter=${filter}`];
  const command = [
    deno,
    "test",
    "--allow-all",
    "--no-check",
    `--config=${Deno.cwd()}/deno.json`,
    `--junit-path=${report}`,
    ...options,
    entry,
  ];
  return {
    title: run.title,
    place: run.place,
    run: async (cpu) => {
      const lab = ["scripts/lab", "--kernel", "guest", "--cpu", `${cpu}`, "--share", work, "--"];
      const env = { AGENT_LAB_HOSTS: run.hostKind };
      const stockGuest = [deno, "run", "-A", "--no-check", "scripts/guests/stock_guest.ts"];
      const ended = run.kernel !== undefined
        ? await capture([...stockGuest, run.kernel, entry, report, ...options], { cpu })
        : run.place === "guest"
        ? await capture([...lab, ...command], { env })
        // Temporary files go to a directory that is removed even if the test is killed.
        : await capture(command, {
          ...(run.place === "whole-host" ? {} : { cpu }),
          env: { ...env, TMPDIR: work, AGENT_LAB_RUNTIME: runtime },
          apart: "machine",
        });
      const xml = exists(report) ? Deno.readTextFileSync(report) : undefined;
      const outcome = { status: ended.status, filtered: filter !== undefined };
      return { ...readReport(xml, run, outcome), output: ended.output };
    },
  };
}

function exists(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch {
    return false;
  }
}

function* testFiles(folder: string): Generator<TestFile> {
  const entries = [...Deno.readDirSync(folder)].sort((a, b) => a.name < b.name ? -1 : 1);
  for (const { name, isDirectory } of entries) {
    const path = `${folder}/${name}`;
    if (isDirectory) yield* testFiles(path);
    else if (name.endsWith("_test.ts")) {
      yield { path, firstLine: Deno.readTextFileSync(path).split("\n", 1)[0] ?? "" };
    }
  }
}

/**
 * The relevant part of a failed run's output: the hosts' logs, then Deno's list of errors. Without such a
 * list, the last 60 lines.
 */
function relevant(output: string): string {
  const errors = output.lastIndexOf("\n ERRORS ");
  if (errors < 0) return output.split("\n").slice(-60).join("\n");
  const logs = output.match(/^--- log of [^]*?(?=^-+ (?:post-test )?output end -+$)/gm) ?? [];
  return [...logs, output.slice(errors + 1)].join("");
}

/** Maximum number of jobs in this kernel at a time on one CPU. Most of them wait half of the time. */
const jobsPerCpu = 2;

/**
 * Runs all jobs. A guest has a CPU for itself, because sharing one makes it fifteen times as slow. The last
 * CPU prefers guests, the others prefer jobs in this kernel; when none are left, each CPU takes the other
 * kind. Jobs that need the whole host come last, one by one.
 */
async function runJobs(
  jobs: readonly Job[],
): Promise<{ passed: number; failed: number; cases: number }> {
  const cpus = availableCpus();
  const waiting = [...jobs];
  const running = new Map<number, Job[]>(cpus.map((cpu) => [cpu, []]));
  const total = { passed: 0, failed: 0, cases: 0 };
  const { promise: ended, resolve: end, reject: fail } = Promise.withResolvers<void>();
  const next = (cpu: number): Job | undefined => {
    const here = running.get(cpu) ?? [];
    if (interrupted !== undefined || here.length >= jobsPerCpu) return undefined;
    if (here.some(({ place }) => place === "guest")) return undefined;
    const places = cpu === cpus.at(-1) ? ["guest", "host"] as const : ["host", "guest"] as const;
    const place = places.find((place) => waiting.some((job) => job.place === place));
    if (place === "guest" && here.length > 0) return undefined;
    const index = waiting.findIndex((job) => job.place === place);
    return index < 0 ? undefined : waiting.splice(index, 1)[0];
  };
  const fill = () => {
    for (const [cpu, here] of running) {
      for (let job = next(cpu); job !== undefined; job = next(cpu)) {
        here.push(job);
        run(job, cpu).catch(fail);
      }
    }
    if ([...running.values()].some((here) => here.length > 0)) return;
    const [job, [cpu = 0]] = [waiting.shift(), cpus];
    if (job === undefined || interrupted !== undefined) return end();
    running.get(cpu)?.push(job);
    run(job, cpu).catch(fail);
  };
  const run = async (job: Job, cpu: number) => {
    const began = performance.now();
    const result = await job.run(cpu);
    const here = running.get(cpu) ?? [];
    here.splice(here.indexOf(job), 1);
    if (interrupted === undefined) {
      total.cases += casesOf(result.output);
      total.passed += result.passed;
      total.failed += result.failed + result.problems.length;
      report(job, result, (performance.now() - began) / 1000);
    }
    fill();
  };
  fill();
  await ended;
  return total;
}

function report({ title }: Job, result: Result, seconds: number): void {
  const failed = result.failed + result.problems.length;
  if (failed > 0) {
    console.log(`${relevant(result.output).trimEnd()}\n${result.problems.join("\n")}`);
  }
  const verdict = failed > 0 ? "FAILED" : "ok";
  const counts = `${result.passed} passed, ${failed} failed`;
  console.log(`${verdict} ${title}: ${counts} (${seconds.toFixed(1)} s)`);
}

async function planJobs(work: string): Promise<Job[]> {
  const [suite, filter] = Deno.args;
  const deno = Deno.execPath();
  const all = allTestFiles();
  const suites = ["static", ...new Set(all.map(({ path }) => suiteOf(path)))];
  if (suite !== undefined && !suites.includes(suite)) {
    throw new Error(`there is no suite "${suite}"; there are ${suites.join(", ")}`);
  }
  const ofSuite = filesOf(all, suite);
  const byPath = filter === undefined ? [] : ofSuite.filter(({ path }) => path.includes(filter));
  if (suite === "kernels") {
    const named = stockKernels.find((kernel) => kernel === filter);
    const jobs: Job[] = [];
    for (const run of planKernelRuns(byPath.length > 0 ? byPath : ofSuite, named)) {
      const job = testJob(deno, work, run, byPath.length > 0 || named ? undefined : filter);
      jobs.push({ ...job, title: `${job.title}, Linux ${await releaseOf(run.kernel)}` });
    }
    return jobs;
  }
  const missing = new Set(await missingFeatures(features));
  if (filter === "by-name") {
    return planRunsByName(ofSuite, missing).map((run) => testJob(deno, work, run, undefined));
  }
  const runs = planRuns(byPath.length > 0 ? byPath : ofSuite, missing)
    .filter(({ hostKind }) => suite !== undefined || hostKind === "bare");
  const tests = runs.map((run) => testJob(deno, work, run, byPath.length > 0 ? undefined : filter));
  const checks = suite === undefined || suite === "static" ? staticJobs(deno) : [];
  return [...checks, ...tests];
}

/** Looks the kernel up, and fetches it if it is missing. */
async function releaseOf(kernel: StockKernel): Promise<string> {
  const files = await mustRun(["scripts/setup", "--stock-kernel", kernel]);
  return Deno.readTextFileSync(`${files.trim()}/release`).trim();
}

function allTestFiles(): TestFile[] {
  return ["src", "scripts", "tests"].filter(exists).flatMap((folder) => [...testFiles(folder)]);
}

async function main(): Promise<number> {
  if (Deno.args.includes("--help")) {
    console.log(usage);
    return 0;
  }
  if (Deno.uid() !== 0) {
    throw new Error("the tests make namespaces and boot guests: run this as root");
  }
  // Listens before there is anything to clean up.
  const stopListening = onInterrupt((status) => {
    interrupted ??= status;
    for (const child of children) void child.end({ graceMs: 3000 });
  });
  using directory = new RunDirectory("agent-test");
  const work = directory.path;
  // Tests that run a command as a plain user must be able to pass through this directory.
  Deno.chmodSync(work, 0o711);
  try {
    const jobs = await planJobs(work);
    const targets = Deno.args[0] === "kernels" ? ["--target", "all"] : [];
    const build = await runJobs([checkJob("build", ["scripts/build", ...targets])]);
    const rest = await runJobs(jobs);
    if (interrupted !== undefined) return interrupted;
    const passed = build.passed + rest.passed;
    // A run without any test is a mistake in the filter or in the tree, never a success.
    const failed = build.failed + rest.failed + (rest.passed + rest.failed === 0 ? 1 : 0);
    for (const [suite, what] of Deno.args.length === 0 ? Object.entries(namedOnly) : []) {
      console.log(`Not run: ${suite} (${what}). To run it: ./scripts/test ${suite}`);
    }
    for (const { path, what } of Deno.args.length === 0 ? runsByName(allTestFiles()) : []) {
      console.log(`Not run: ${what}. To run it: ./scripts/test ${suiteOf(path)} ${path}`);
    }
    const cases = Deno.args.length > 0 && rest.cases > 0 ? `, ${rest.cases} cases` : "";
    console.log(`${passed} passed, ${failed} failed${cases}`);
    return failed > 0 ? 1 : 0;
  } finally {
    stopListening();
  }
}

try {
  Deno.exit(await main());
} catch (error) {
  process.stderr.write(`test: ${error instanceof Error ? error.message : error}\n`);
  Deno.exit(1);
}
