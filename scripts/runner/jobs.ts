/**
 * The commands that the runner starts, and what their ends mean.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { withoutProxies } from "../../tests/lab/namespaces.ts";
import { capture, type Limits } from "./capture.ts";
import type { Schedulable } from "./scheduler.ts";
import { hasOwnNetwork, type Supply } from "./supplies.ts";
import { casesOf, nameOf, partsOf, readReport, type TestRun } from "./test_plan.ts";
import { cacheModules, runtimeTemplate } from "./warm_up.ts";

export interface Job extends Schedulable {
  readonly title: string;
  /** Its name in `times.json`. */
  readonly name: string;
  /** What it runs, by the names that `--failed` knows. */
  readonly parts: readonly string[];
  /** Whether it starts the lab's guest. */
  readonly needsGuest: boolean;
  run(setting: Setting): Promise<Outcome>;
}

/** Where a job runs. */
export interface Setting extends Limits {
  readonly cpu: number;
  /** Whether the run has no other job. Its guest may then avoid a CPU that a different run uses. */
  readonly isOnlyJob: boolean;
  /** The directory of the whole run. */
  readonly work: string;
}

export interface Outcome {
  readonly passed: number;
  readonly failed: number;
  /** How many generated cases its tests have checked. */
  readonly cases: number;
  readonly seconds: number;
  /** What explains its failures; empty without any. */
  readonly details: string;
}

/** The static checks by their titles: the arguments for Deno, and what else each uses. */
export const staticChecks: Readonly<Record<string, { args: string[]; uses?: Supply[] }>> = {
  "static: format": { args: ["fmt", "--check"] },
  "static: lint": { args: ["lint"] },
  "static: types": { args: ["task", "check-types"] },
  "static: types of the page": { args: ["task", "check-page"] },
  "static: documentation": { args: ["task", "check-docs"] },
  "static: layers": { args: ["task", "check-layers"] },
  "static: imports": { args: ["task", "check-imports"] },
  "static: shell": { args: ["task", "check-shell"], uses: ["shellcheck"] },
};

export const staticTitles: readonly string[] = Object.keys(staticChecks);

/** A command that is itself one test. */
export function checkJob(title: string, command: readonly string[]): Job {
  return {
    title,
    name: title,
    parts: [title],
    place: "host",
    isBatch: true,
    needsGuest: false,
    run: async (setting) => {
      const { status, output, seconds } = await capture(command, { cpu: setting.cpu }, setting);
      return status === 0
        ? { passed: 1, failed: 0, cases: 0, seconds, details: "" }
        : { passed: 0, failed: 1, cases: 0, seconds, details: relevant(output) };
    },
  };
}

export interface TestOptions {
  /** A part of the names of the tests to run. */
  readonly filter: string | undefined;
  /** The directory for the data of coverage. */
  readonly coverage: string | undefined;
}

/** One `deno test`, in this kernel or in a guest. */
export function testJob(run: TestRun, options: TestOptions): Job {
  const { title, place } = run;
  return {
    title,
    name: nameOf(run),
    parts: partsOf(run),
    place,
    isBatch: run.suite === "sim",
    needsGuest: place === "guest" && run.kernel === undefined,
    run: (setting) => runTests(run, options, setting),
  };
}

async function runTests(
  run: TestRun,
  { filter, coverage }: TestOptions,
  setting: Setting,
): Promise<Outcome> {
  const { cpu, work } = setting;
  const deno = Deno.execPath();
  const name = run.title.replaceAll(/\W+/g, "-");
  const report = `${work}/${name}.xml`;
  // All files are in one module graph, so that shared modules are loaded only once.
  const entry = `${work}/${name}_test.ts`;
  // Only the suite `fresh` has the machine's network: it tries the scripts' downloads.
  const isOnline = run.suite === "fresh";
  const isApart = hasOwnNetwork() && !isOnline;
  const guards = isApart && !run.needsLab ? ["scripts/runner/loopback_only.ts"] : [];
  const imports = [...guards, ...run.files].map((file) =>
    `import ${JSON.stringify(pathToFileURL(file))};\n`
  );
  Deno.writeTextFileSync(entry, imports.join(""));
  // A host keeps only two programs unpacked. A third one would delete what the other tests are using.
  const runtime = `${work}/runtime${run.suite === "upgrade" ? `-${name}` : ""}`;
  const filters = filter === undefined ? [] : [`--filter=${filter}`];
  const command = [
    deno,
    "test",
    "--allow-all",
    "--no-check",
    `--config=${Deno.cwd()}/deno.json`,
    `--junit-path=${report}`,
    ...coverage === undefined ? [] : [`--coverage=${coverage}`, "--coverage-raw-data-only"],
    ...filters,
    entry,
  ];
  const guestCpu = setting.isOnlyJob ? "any" : `${cpu}`;
  const lab = ["scripts/lab", "--kernel", "guest", "--cpu", guestCpu, "--share", work];
  if (run.needsWireGuard) lab.push("--needs", "wireguard");
  const stockGuest = [deno, "run", "-A", "--no-check", "scripts/guests/stock_guest.ts"];
  const inherited = Deno.env.toObject();
  const env = {
    ...isOnline ? inherited : withoutProxies(inherited),
    AGENT_LAB_HOSTS: run.hostKind,
  };
  const { status, output, seconds } = run.kernel !== undefined
    ? await capture([...stockGuest, run.kernel, entry, report, ...filters], { cpu }, setting)
    : run.place === "guest"
    ? await capture(
      [...lab, "--", ...command],
      { env: { ...env, ...await warmUp(run, entry, setting) } },
      setting,
    )
    : await capture(command, {
      cpu: run.place === "whole-host" ? undefined : cpu,
      // Temporary files go to a directory that is removed even if the test is killed.
      env: { ...env, TMPDIR: work, AGENT_LAB_RUNTIME: runtime },
      apart: isApart ? "machine" : "processes",
    }, setting);
  const xml = existsSync(report) ? Deno.readTextFileSync(report) : undefined;
  const verdict = readReport(xml, run, { status, filtered: filter !== undefined });
  const failed = verdict.failed + verdict.problems.length;
  const details = failed === 0 ? "" : [relevant(output), ...verdict.problems].join("\n");
  return { passed: verdict.passed, failed, cases: casesOf(output), seconds, details };
}

/** Prepares a run in the guest, and returns the variables that it needs. */
async function warmUp(
  run: TestRun,
  entry: string,
  setting: Setting,
): Promise<Record<string, string>> {
  await cacheModules(entry, setting);
  // Integration tests in the guest call the source, so they would only pay for the copy.
  const template = run.suite === "integration" ? undefined : await runtimeTemplate(setting);
  return template === undefined ? {} : { AGENT_LAB_RUNTIME_TEMPLATE: template };
}

/**
 * The relevant part of a failed run's output: the hosts' logs, then Deno's list of errors. Without such a
 * list, the last 60 lines.
 */
function relevant(output: string): string {
  const errors = output.lastIndexOf("\n ERRORS ");
  if (errors < 0) return output.split("\n").slice(-60).join("\n").trimEnd();
  const logs = output.match(/^--- log of [^]*?(?=^-+ (?:post-test )?output end -+$)/gm) ?? [];
  return [...logs, output.slice(errors + 1)].join("").trimEnd();
}
