/**
 * Which command runs which file. Pure.
 *
 * @module
 */
import { parseNeeds } from "../guests/kernel_probe.ts";
import { groupOf, nameOf, needsLab, planAllRuns, suiteOf, type TestFile } from "./test_plan.ts";

/**
 * The first command that runs a file: `deno task test`, `./scripts/test`, `.ci/run`, or `./scripts/test all`.
 */
export type Tier = "quick" | "main" | "rest" | "by-name";

/** The tiers of each size. */
export const sizes = {
  quick: ["quick"],
  main: ["quick", "main"],
  rest: ["rest"],
  all: ["quick", "main", "rest", "by-name"],
} as const satisfies Record<string, readonly Tier[]>;

export type Size = keyof typeof sizes;

export const isSize = (word: string): word is Size => Object.hasOwn(sizes, word);

/** Suites that take many minutes, or fetch large programs. */
const namedOnly = [
  "apps",
  "fresh",
  "kernels",
  "life",
  "orchestrators",
  "package",
  "page",
  "service",
  "walk",
  "workflow",
];

export function tierOf(file: TestFile): Tier {
  const { byName, main, slow } = parseNeeds(file.firstLine);
  if (byName || namedOnly.includes(suiteOf(file.path))) return "by-name";
  if (main) return "main";
  return slow || suiteOf(file.path) === "sim" || needsLab(file) ? "rest" : "quick";
}

export function filesOfSize(files: readonly TestFile[], size: Size): TestFile[] {
  const tiers: readonly Tier[] = sizes[size];
  return files.filter((file) => tiers.includes(tierOf(file)));
}

/** Part `index` of `count`, from 1. */
export interface Shard {
  readonly index: number;
  readonly count: number;
}

/**
 * One part of the files. The parts take about the same time. They depend only on the tree, so machines with different
 * kernels agree on them.
 */
export function filesOfShard(
  files: readonly TestFile[],
  { index, count }: Shard,
  secondsOf: (job: string) => number,
): TestFile[] {
  // A group may have several jobs, such as one for each kernel, and they share their files.
  const totals = new Map<string, number>();
  for (const run of planAllRuns(files)) {
    totals.set(run.group, (totals.get(run.group) ?? 0) + secondsOf(nameOf(run)));
  }
  const longestFirst = [...totals].sort().sort(([, a], [, b]) => b - a);
  const loads = new Array<number>(count).fill(0);
  const own = new Set<string>();
  for (const [group, seconds] of longestFirst) {
    const least = Math.min(...loads);
    const shard = loads.indexOf(least);
    loads[shard] = least + seconds;
    if (shard === index - 1) own.add(group);
  }
  return files.filter((file) => own.has(groupOf(file)));
}

/** Two lines on what a size leaves out. `rest` follows `main`, and speaks for both. */
export function leftOutBy(files: readonly TestFile[], size: Size): string[] {
  if (size === "all") return [];
  const chosen = new Set([
    ...filesOfSize(files, size),
    ...size === "rest" ? filesOfSize(files, "main") : [],
  ]);
  const left = files.filter((file) => !chosen.has(file));
  const counts = [...Map.groupBy(left, ({ path }) => suiteOf(path))]
    .sort(([, a], [, b]) => b.length - a.length).map(([suite, { length }]) => `${suite} ${length}`);
  const checks = size === "rest" ? "" : "the static checks, and ";
  return [
    `Left out: ${checks}${left.length} of ${files.length} files (${counts.join(", ")}).`,
    "To run them: ./scripts/test SUITE, or ./scripts/test all",
  ];
}
