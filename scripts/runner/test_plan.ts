/**
 * The pure part of the test runner: assigns test files to suites and kernels, and reads a run's JUnit report.
 *
 * @module
 */
import type { HostKind } from "../../tests/lab/hosts.ts";
import { type Feature, parseNeeds } from "../guests/kernel_probe.ts";
import { type StockKernel, stockKernels } from "../guests/stock_kernels.ts";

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
  readonly place: Place;
  /** The kernel of its guest. Absent: that of the lab. */
  readonly kernel?: StockKernel;
  /** The kind of the hosts in its labs. */
  readonly hostKind: HostKind;
  /** Different for each run; also shown to the reader. */
  readonly title: string;
  readonly files: readonly string[];
}

/** Order of the known suites; others follow by name. */
const order = [
  "unit",
  "golden",
  "scenarios",
  "sim",
  "integration",
  "e2e",
  "upgrade",
  "pki",
  "containers",
];

/** `src` and `scripts` have their tests beside the code; each folder of `tests` is a suite. */
export function suiteOf(path: string): string {
  const [top, folder] = path.split("/");
  return top === "tests" && folder !== undefined ? folder : "unit";
}

/** Suites that run only when they are named, and what they need. */
export const namedOnly: Readonly<Record<string, string>> = {
  page: "the dashboard in a browser; installs Chromium, which takes 350 MB",
  service: "servers with systemd; needs 2 GB of memory, both CPUs and some minutes",
  package: "the .deb, the .rpm and the installation by npm; installs rpm, and builds three times",
  life: "years in the life of a cluster: addresses, clocks, clones, power cuts; takes many minutes",
  kernels:
    "Debian's oldest, stable and newest kernels, and ARM; installs QEMU, and takes many minutes",
  orchestrators: "the real Nomad and Kubernetes; needs micromamba, which fetches 250 MB",
};

/** The files of a suite; without one, all that neither {@linkcode namedOnly} nor `by-name` leaves out. */
export function filesOf(files: readonly TestFile[], suite: string | undefined): TestFile[] {
  return files.filter(({ path, firstLine }) =>
    suite === undefined
      ? !(suiteOf(path) in namedOnly) && !parseNeeds(firstLine).byName
      : suiteOf(path) === suite
  );
}

/** What runs only when its suite is named, although the suite is part of the usual run. */
export function runsByName(files: readonly TestFile[]): { path: string; what: string }[] {
  return files.filter(({ path }) => !(suiteOf(path) in namedOnly)).flatMap(
    ({ path, firstLine }) => {
      const { byName, realHosts } = parseNeeds(firstLine);
      return byName || realHosts ? [{ path, what: byName ? path : `${path} on real hosts` }] : [];
    },
  );
}

/** Suites whose files run separately, each with its own time limit: they are long, and mostly wait. */
const longSuites = ["e2e", "upgrade", "pki", "containers", "life", "orchestrators"];

/**
 * Splits files into runs. Files that need features which this kernel lacks run in the guest. There each file
 * is a separate run too, because the guest is slow and the output should show the progress.
 */
export function planRuns(files: readonly TestFile[], missingHere: ReadonlySet<Feature>): TestRun[] {
  const runs = new Map<string, TestRun & { files: string[] }>();
  for (const { path, firstLine } of files) {
    const { features, realHosts, allCpus } = parseNeeds(firstLine);
    const lacksSome = features.some((feature) => missingHere.has(feature));
    const suite = suiteOf(path);
    const file = path.split("/").slice(2).join("/").replace(/_test\.ts$/, "");
    for (const hostKind of realHosts ? ["bare", "real"] as const : ["bare"] as const) {
      // Real hosts need modules loaded, which would stay in this kernel.
      const place: Place = lacksSome || hostKind === "real"
        ? "guest"
        : allCpus
        ? "whole-host"
        : "host";
      const isAlone = place !== "host" || longSuites.includes(suite);
      const title = suite + (isAlone ? ` ${file}` : "") +
        (hostKind === "real" ? ", real hosts" : "") +
        (place === "guest" ? " (in the guest)" : "");
      const run = runs.get(title) ?? { suite, place, hostKind, title, files: [] };
      run.files.push(path);
      runs.set(title, run);
    }
  }
  const rank = ({ suite }: TestRun) => order.includes(suite) ? order.indexOf(suite) : order.length;
  return [...runs.values()].sort((a, b) => rank(a) - rank(b) || (a.title < b.title ? -1 : 1));
}

/** Those runs of these files that the usual run leaves out. */
export function planRunsByName(
  files: readonly TestFile[],
  missingHere: ReadonlySet<Feature>,
): TestRun[] {
  const usual = filesOf(files, undefined);
  return [
    ...planRuns(files.filter((file) => !usual.includes(file)), missingHere),
    ...planRuns(usual, missingHere).filter(({ hostKind }) => hostKind === "real"),
  ];
}

/** The runs of the suite `kernels`: all its files on each kernel, or on the one that is named. */
export function planKernelRuns(
  files: readonly TestFile[],
  named: StockKernel | undefined,
): Required<TestRun>[] {
  return (named === undefined ? stockKernels : [named]).map((kernel) => ({
    suite: "kernels",
    place: "guest",
    kernel,
    hostKind: "bare",
    title: `kernels ${kernel}`,
    files: files.map(({ path }) => path),
  }));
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
