/**
 * The pure part of the test runner: assigns test files to suites and kernels, and reads a run's JUnit report.
 *
 * @module
 */
import type { HostKind } from "../../tests/lab/hosts.ts";
import { type Feature, parseNeeds } from "../guests/kernel_probe.ts";
import { defaultKernels, type StockKernel } from "../guests/stock_kernels.ts";

/** A test file and its first line, which names its needs. */
export interface TestFile {
  readonly path: string;
  readonly firstLine: string;
}

/** Where a file is run: in this kernel, in the lab's guest, or in this kernel while nothing else runs. */
export type Place = "host" | "guest" | "whole-host";

/** The files of one suite that one `deno test` runs. */
export interface TestRun {
  readonly suite: string;
  /** See {@linkcode groupOf}. */
  readonly group: string;
  readonly needsLab: boolean;
  readonly place: Place;
  /** The kernel of its guest. Absent: that of the lab. */
  readonly kernel?: StockKernel;
  /** Whether the lab's guest must have the WireGuard module. */
  readonly needsWireGuard?: boolean;
  /** The kind of the hosts in its labs. */
  readonly hostKind: HostKind;
  /** Different for each run; also shown to the reader. */
  readonly title: string;
  readonly files: readonly string[];
}

/** `src` and `scripts` have their tests beside the code; each folder of `tests` is a suite. */
export function suiteOf(path: string): string {
  const [top, folder] = path.split("/");
  return top === "tests" && folder !== undefined ? folder : "unit";
}

/** Suites that call the source, and not the built program. */
const inProcess = ["unit", "golden", "scenarios", "sim", "bench", "workflow"];

export function needsProgram({ path }: TestFile): boolean {
  return !inProcess.includes(suiteOf(path));
}

/** Whether a file needs root, and the tools of the lab's hosts. */
export function needsLab(file: TestFile): boolean {
  return needsProgram(file) || parseNeeds(file.firstLine).root;
}

/**
 * The name of the files that run in one process. Short files of one folder do, because loading their modules takes
 * longer than their tests. Each other file is a group by itself, with its own time limit.
 */
export function groupOf(file: TestFile): string {
  const suite = suiteOf(file.path);
  if (suite === "kernels") return suite;
  const parts = file.path.replace(/_test\.ts$/, "").split("/").slice(suite === "unit" ? 0 : 2);
  const { root, slow, byName, allCpus } = parseNeeds(file.firstLine);
  if (needsProgram(file) || slow || byName || allCpus) return `${suite} ${parts.join("/")}`;
  const depth = /^src\/(lib|manager)\//.test(file.path) ? 3 : parts[0] === "src" ? 2 : 1;
  const folder = parts.slice(0, -1).slice(0, depth).join("/");
  return `${suite} ${folder}`.trimEnd() + (root ? ", as root" : "");
}

/** Splits files into runs. Files that need features which this kernel lacks run in the guest. */
export function planRuns(files: readonly TestFile[], missingHere: ReadonlySet<Feature>): TestRun[] {
  const runs = new Map<string, TestRun & { files: string[] }>();
  for (const file of files) {
    const { features, realHosts, allCpus } = parseNeeds(file.firstLine);
    const lacksSome = features.some((feature) => missingHere.has(feature));
    const [suite, group] = [suiteOf(file.path), groupOf(file)];
    for (const hostKind of realHosts ? ["bare", "real"] as const : ["bare"] as const) {
      // Real hosts need modules loaded, which would stay in this kernel.
      const place: Place = lacksSome || hostKind === "real"
        ? "guest"
        : allCpus
        ? "whole-host"
        : "host";
      const title = group + (hostKind === "real" ? ", real hosts" : "") +
        (place === "guest" ? " (in the guest)" : "");
      const run = runs.get(title) ??
        { suite, group, needsLab: needsLab(file), place, hostKind, title, files: [] };
      run.files.push(file.path);
      runs.set(title, features.includes("wireguard") ? { ...run, needsWireGuard: true } : run);
    }
  }
  return [...runs.values()];
}

/** The runs of the suite `kernels`: all its files on each kernel, or on the one that is named. */
export function planKernelRuns(
  files: readonly TestFile[],
  named: StockKernel | undefined,
): (TestRun & { readonly kernel: StockKernel })[] {
  return (named === undefined ? defaultKernels : [named]).map((kernel) => ({
    suite: "kernels",
    group: "kernels",
    needsLab: true,
    place: "guest",
    kernel,
    hostKind: "bare",
    title: `kernels ${kernel}`,
    files: files.map(({ path }) => path),
  }));
}

/** The runs of any files, whether or not they belong to the suite `kernels`. */
export function planAllRuns(
  files: readonly TestFile[],
  missingHere: ReadonlySet<Feature> = new Set(),
  kernel?: StockKernel,
): TestRun[] {
  const stock = files.filter(({ path }) => suiteOf(path) === "kernels");
  return [
    ...planRuns(files.filter((file) => !stock.includes(file)), missingHere),
    ...stock.length > 0 ? planKernelRuns(stock, kernel) : [],
  ];
}

/** The suffix that tells a run on real hosts, or on one of Debian's kernels, from the usual run of its files. */
function variantOf({ hostKind, kernel }: TestRun): string {
  return kernel !== undefined ? `, ${kernel}` : hostKind === "real" ? ", real hosts" : "";
}

/** The name under which a run's time and its last pass are recorded. It is the same on every machine. */
export function nameOf(run: TestRun): string {
  return run.group + variantOf(run);
}

/** The paths of a run's files, each with its variant. */
export function partsOf(run: TestRun): string[] {
  return run.files.map((path) => path + variantOf(run));
}

/** The result of a run. `problems` are failures that no test reports; each counts as one failure. */
export interface Verdict {
  readonly passed: number;
  readonly failed: number;
  readonly problems: readonly string[];
}

/**
 * Reads the JUnit report of a `deno test` run.
 *
 * A run also fails when it exits with an error although no test failed, and when no test ran. A test that is
 * switched off counts as failed, unless a filter left it out.
 */
export function readReport(
  xml: string | undefined,
  run: TestRun,
  outcome: { readonly status: number; readonly filtered: boolean },
): Verdict {
  let passed = 0;
  let failed = 0;
  const problems: string[] = [];
  for (const { file, name, result } of xml === undefined ? [] : testCases(xml)) {
    if (result === "skipped") {
      if (!outcome.filtered) problems.push(`${file}: "${name}" is switched off`);
      continue;
    }
    if (result === "failed") failed++;
    else passed++;
  }
  if (failed + problems.length === 0) {
    if (outcome.status !== 0) {
      problems.push(`${run.title}: deno test ended with status ${outcome.status}`);
    } else if (passed === 0 && !outcome.filtered) problems.push(`${run.title}: no test ran`);
  }
  return { passed, failed, problems };
}

/** How many generated cases the tests of a run have checked. A test says so by a line `2000 cases`. */
export function casesOf(output: string): number {
  return [...output.matchAll(/^(\d+) cases$/gm)].reduce((sum, [, count]) => sum + Number(count), 0);
}

interface TestCase {
  readonly file: string;
  readonly name: string;
  readonly result: "passed" | "failed" | "skipped";
}

function testCases(xml: string): TestCase[] {
  // Deno escapes < and > in all texts, so a bare tag is always the report's own.
  return [...xml.matchAll(/<testcase\s([^>]*?)(?:\/>|>(.*?)<\/testcase>)/gs)].map((match) => {
    const [, attributes = "", body = ""] = match;
    const read = (name: string) => attributes.match(new RegExp(`\\b${name}="([^"]*)"`))?.[1] ?? "";
    const bad = /<(failure|error)[\s>]/.test(body);
    return {
      file: read("classname").replace(/^\.\//, ""),
      name: unescape(read("name")),
      result: bad ? "failed" : body.includes("<skipped") ? "skipped" : "passed",
    };
  });
}

const entities: Readonly<Record<string, string>> = {
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
  amp: "&",
};
const unescape = (text: string) =>
  text.replace(/&(lt|gt|quot|apos|amp);/g, (whole, name) => entities[name] ?? whole);
