/**
 * From a request to its jobs: chooses the files, and sets up what they use.
 *
 * @module
 */
import { type Feature, features, missingFeatures, parseNeeds } from "../guests/kernel_probe.ts";
import { type StockKernel, stockKernels } from "../guests/stock_kernels.ts";
import { mustRun } from "../packing/commands.ts";
import type { Failure } from "./failures.ts";
import { noTestsIn, pathIn } from "./filter.ts";
import { checkJob, type Job, staticChecks, staticTitles, testJob } from "./jobs.ts";
import { isPrivileged } from "./privileges.ts";
import type { Request } from "./request.ts";
import { filesOfShard, filesOfSize, tierOf } from "./sizes.ts";
import { setUpGuest, Supplies, type Supply, type SupplyOptions } from "./supplies.ts";
import { usesOf } from "./test_files.ts";
import {
  needsLab,
  needsProgram,
  partsOf,
  planKernelRuns,
  planRuns,
  suiteOf,
  type TestFile,
  type TestRun,
} from "./test_plan.ts";
import { secondsOf } from "./times.ts";

/** Maximum time of a job that starts before the longest ones, so that a run shows its first results at once. */
const BRIEF_SECONDS = 3;

/** What a request means in this tree. */
export interface Choice {
  readonly files: readonly TestFile[];
  /** The filter, if it is a part of the names of tests. */
  readonly testName: string | undefined;
  readonly kernel: StockKernel | undefined;
  /** The titles of the static checks. */
  readonly checks: readonly string[];
  readonly includes: (run: TestRun) => boolean;
  /** The parts whose jobs start before all others, in this order. */
  readonly first: ReadonlySet<string>;
}

/**
 * @param failures with `--failed`, all that may be chosen
 * @throws {Error} with a message for the user, if the filter is a path without tests
 */
export function choose(
  all: readonly TestFile[],
  request: Request,
  failures?: ReadonlyMap<string, Failure>,
): Choice {
  const whole = chooseWhole(all, request);
  if (failures === undefined) return whole;
  const first = new Set(failures.keys().filter((part) => failures.get(part) === "failed"));
  return { ...narrow(whole, new Set(failures.keys())), first };
}

/** Only the jobs of a choice that have one of these parts, in the order of the parts. */
export function narrow(whole: Choice, parts: ReadonlySet<string>): Choice {
  const paths = new Set(parts.values().map((part) => part.split(", ")[0]));
  return {
    ...whole,
    files: whole.files.filter(({ path }) => paths.has(path)),
    checks: whole.checks.filter((title) => parts.has(title)),
    includes: (run) => whole.includes(run) && partsOf(run).some((part) => parts.has(part)),
    first: parts,
  };
}

function chooseWhole(all: readonly TestFile[], { size, suite, filter, shard }: Request): Choice {
  const wide = size === undefined
    ? all.filter(({ path }) => suiteOf(path) === suite)
    : filesOfSize(all, size);
  const named = new Set(wide.filter((file) => tierOf(file) === "by-name").map(({ path }) => path));
  const isByName = filter === "by-name";
  const kernel = suite === "kernels" ? stockKernels.find((one) => one === filter) : undefined;
  const filterPath = filter === undefined ? undefined : pathIn(filter);
  const part = filterPath ?? filter ?? "";
  const matching = wide.filter(({ path, firstLine }) =>
    isByName ? named.has(path) || parseNeeds(firstLine).realHosts : path.includes(part)
  );
  if (filterPath !== undefined && matching.length === 0) {
    throw noTestsIn(filterPath, size ?? suite ?? "", all);
  }
  const isOfFiles = isByName || matching.length > 0;
  const files = isOfFiles ? matching : wide;
  const hasChecks = filter === undefined && (size === "all" || size === "rest") ||
    suite === "static";
  return {
    files: shard === undefined ? files : filesOfShard(files, shard, secondsOf),
    testName: isOfFiles || kernel !== undefined ? undefined : filter,
    kernel,
    checks: hasChecks && (shard?.index ?? 1) === 1 ? staticTitles : [],
    first: new Set(),
    includes: ({ hostKind, files }) =>
      hostKind === "real"
        ? size === undefined || size === "all"
        : !isByName || files.some((path) => named.has(path)),
  };
}

export interface Prepared {
  /** Comes before all others. Absent: no test runs the program. */
  readonly build: Job | undefined;
  /** In the order in which they start. */
  readonly jobs: readonly Job[];
  /** Resolves to whether the jobs that need the lab's guest can run. */
  readonly setUpGuest: (signal: AbortSignal) => Promise<boolean>;
  /** The files and checks that cannot run here, each with what it lacks. */
  readonly unable: ReadonlyMap<string, Supply | "root">;
}

export interface PrepareOptions extends SupplyOptions {
  readonly form: string;
  readonly coverage: string | undefined;
}

export async function prepare(choice: Choice, options: PrepareOptions): Promise<Prepared> {
  const supplies = new Supplies(options);
  const unable = new Map<string, Supply | "root">();
  const has = async (name: string, wanted: readonly Supply[]): Promise<boolean> => {
    const missing = await supplies.firstMissing(wanted);
    if (missing !== undefined) unable.set(name, missing);
    return missing === undefined;
  };
  const jobs: Job[] = [];
  for (const [title, { args, uses = [] }] of Object.entries(staticChecks)) {
    if (choice.checks.includes(title) && await has(title, uses)) {
      jobs.push(checkJob(title, [Deno.execPath(), ...args]));
    }
  }
  const uses = new Map(choice.files.map((file) => [file, usesOf(file.path)]));
  const releases = supplies.buildReleases(isPrivileged() ? [...uses.values()].flat() : []);
  const files: TestFile[] = [];
  for (const [file, used] of uses) {
    const lacksRoot = needsLab(file) && !isPrivileged();
    // The guest has a root of its own, and that is enough for the main job.
    const lab: Supply[] = lacksRoot ? ["lab", "guest-tools"] : needsLab(file) ? ["lab"] : [];
    if (lacksRoot && tierOf(file) !== "main") unable.set(file.path, "root");
    else if (await has(file.path, [...lab, ...used])) files.push(file);
  }
  await releases;
  const testOptions = { filter: choice.testName, coverage: options.coverage };
  const { stock = [], usual = [] } = Object.groupBy(
    files,
    ({ path }) => suiteOf(path) === "kernels" ? "stock" : "usual",
  );
  const missing = new Set<Feature>(
    isPrivileged() && usual.some(needsLab) ? await missingFeatures(features) : features,
  );
  for (const run of planRuns(usual, missing).filter(choice.includes)) {
    const guest = run.needsWireGuard ? "guest-wireguard" : "guest-tools";
    if (await has(run.title, run.place === "guest" ? [guest] : [])) {
      jobs.push(testJob(run, testOptions));
    }
  }
  for (const run of stock.length > 0 ? planKernelRuns(stock, choice.kernel) : []) {
    if (!choice.includes(run) || !await has(run.title, ["qemu"])) continue;
    const title = `${run.title}, Linux ${await releaseOf(run.kernel)}`;
    jobs.push({ ...testJob(run, testOptions), title });
  }
  const targets = stock.length > 0 ? ["--target", "all"] : [];
  const build = checkJob("build", ["scripts/build", "--form", options.form, ...targets]);
  const first = [...choice.first];
  const rank = ({ parts, name }: Job): number => {
    const position = first.findIndex((part) => parts.includes(part));
    return position >= 0 ? position : first.length + (secondsOf(name) <= BRIEF_SECONDS ? 0 : 1);
  };
  return {
    build: files.some(needsProgram) ? build : undefined,
    jobs: jobs.sort((a, b) => rank(a) - rank(b) || secondsOf(b.name) - secondsOf(a.name)),
    setUpGuest: jobs.some((job) => job.needsGuest) ? setUpGuest : () => Promise.resolve(false),
    unable,
  };
}

/** Looks the kernel up, and fetches it if it is missing. */
async function releaseOf(kernel: StockKernel): Promise<string> {
  const files = await mustRun(["scripts/setup", "--stock-kernel", kernel]);
  return Deno.readTextFileSync(`${files.trim()}/release`).trim();
}
