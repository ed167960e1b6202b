/**
 * The command line of `scripts/test`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { stockKernels } from "../guests/stock_kernels.ts";
import { isSize, type Shard, type Size } from "./sizes.ts";

export const usage: string = `Usage: scripts/test [SIZE | SUITE [FILTER]] [OPTIONS]
       scripts/test --save-passes [CLONE...]

Sizes:
  quick   the tests that need only Deno; "deno task test" runs these
  main    the default: quick, and the main job on real hosts
  rest    what .ci/run runs after the demo and main, including the static checks
  all     every file, and the static checks

A SUITE is static (format, lint, types, documentation, layers, imports, shell), unit (beside the code in src and
scripts), or a folder of tests. FILTER is a part of a file's path, or else of a test's name. In the suite kernels it
can also be one of ${
  stockKernels.join(", ")
}. The filter "by-name" chooses what .ci/run leaves out of a suite.

  --fail-fast       ends all jobs when one has failed
  --failed          runs only what has failed or what --fail-fast has left out, and has not passed since,
                    also after an edit; the failures come first, and a SIZE or a SUITE narrows the choice
  --stale MINUTES   runs the jobs whose last pass is oldest, stops within MINUTES, and updates the record of
                    passes; a SIZE or a SUITE narrows the choice, and --list shows the record and the plan
  --since COMMIT    with --stale, leaves out the jobs that have passed at COMMIT or later
  --shard K/N       runs part K of N
  --continue        goes on with an interrupted run of the same files and arguments; its results stand
  --list            prints the files, and runs nothing
  --form FORM       self-extracting (default) or compiled
  --release NAME    the suites containers, apps, systemd and walk use the programs of Debian's trixie or sid
  --coverage        reports which lines of src ran within the tests' own processes
  --save-times      notes how long each job took, and reports the times that have doubled
  --save-passes     runs nothing; adds the passes of earlier runs, here and in each CLONE, to the record

The first line of a test file names its needs ("// needs: root esp netem"). If this kernel lacks one of them,
the file runs in a User Mode Linux guest.

The last line is "N passed, N failed"; the exit status is 1 if any failed. After a named suite with a table
of generated cases, such as security, that line ends with their number.`;

/** The suites that take `--release`. */
const RELEASE_SUITES = ["containers", "apps", "systemd", "walk"];
/** Maximum number of shards. */
const MAX_SHARDS = 100;
/** Maximum budget of `--stale`: a week. */
const MAX_MINUTES = 10_080;

export interface Request {
  /** Either a size or a suite. */
  readonly size: Size | undefined;
  readonly suite: string | undefined;
  readonly filter: string | undefined;
  readonly shard: Shard | undefined;
  readonly form: string | undefined;
  readonly release: string | undefined;
  readonly continues: boolean;
  readonly failsFast: boolean;
  readonly onlyFailed: boolean;
  readonly lists: boolean;
  readonly coverage: boolean;
  readonly savesTimes: boolean;
  readonly staleMinutes: number | undefined;
  /** A revision, as git names it. */
  readonly since: string | undefined;
  /** With `--save-passes`, the other clones whose passes are saved. */
  readonly passesFrom: readonly string[] | undefined;
}

/** @throws {Error} with a message for the user */
export function parseRequest(args: readonly string[], suites: readonly string[]): Request {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      shard: { type: "string" },
      stale: { type: "string" },
      since: { type: "string" },
      "save-passes": { type: "boolean", default: false },
      form: { type: "string" },
      release: { type: "string" },
      continue: { type: "boolean", default: false },
      "fail-fast": { type: "boolean", default: false },
      failed: { type: "boolean", default: false },
      list: { type: "boolean", default: false },
      coverage: { type: "boolean", default: false },
      "save-times": { type: "boolean", default: false },
    },
  });
  const savesPasses = values["save-passes"];
  if (savesPasses && Object.values(values).filter(Boolean).length > 1) {
    throw new Error("--save-passes runs no tests, so it takes no other option");
  }
  const isStale = values.stale !== undefined;
  for (const option of ["failed", "continue", "form", "release"] as const) {
    if (isStale && values[option]) throw new Error(`--stale cannot be combined with --${option}`);
  }
  if (values.since !== undefined && !isStale) throw new Error("--since needs --stale");
  const words = savesPasses ? [] : positionals;
  const [what = values.failed || isStale ? "all" : "main", filter, surplus] = words;
  if (!isSize(what) && !suites.includes(what)) {
    throw new Error(`there is no suite "${what}"; there are ${suites.join(", ")}, and all`);
  }
  if (surplus !== undefined) throw new Error(`"${surplus}" is a second filter; give only one`);
  if (values.failed && values.continue) {
    throw new Error("--continue keeps the failures that --failed runs again; give only one");
  }
  if (values.release !== undefined && !RELEASE_SUITES.includes(what) && !values.failed) {
    throw new Error("only the suites containers, apps, systemd and walk take --release");
  }
  if (values.form !== undefined && !["self-extracting", "compiled"].includes(values.form)) {
    throw new Error(`--form ${values.form} is none of self-extracting, compiled`);
  }
  return {
    size: isSize(what) ? what : undefined,
    suite: isSize(what) ? undefined : what,
    filter,
    shard: values.shard === undefined ? undefined : parseShard(values.shard),
    form: values.form,
    release: values.release,
    continues: values.continue,
    failsFast: values["fail-fast"],
    onlyFailed: values.failed,
    lists: values.list,
    coverage: values.coverage,
    savesTimes: values["save-times"],
    staleMinutes: values.stale === undefined ? undefined : parseMinutes(values.stale),
    since: values.since,
    passesFrom: savesPasses ? positionals : undefined,
  };
}

function parseMinutes(text: string): number {
  const minutes = /^\d+(\.\d+)?$/.test(text) ? Number(text) : 0;
  if (minutes > 0 && minutes <= MAX_MINUTES) return minutes;
  throw new Error(`--stale ${text} is not a number of minutes above 0 and up to ${MAX_MINUTES}`);
}

function parseShard(text: string): Shard {
  const [index = 0, count = 0] = text.match(/^(\d+)\/(\d+)$/)?.slice(1).map(Number) ?? [];
  if (index < 1 || index > count || count > MAX_SHARDS) {
    throw new Error(`--shard ${text} is not K/N with 1 ≤ K ≤ N ≤ ${MAX_SHARDS}, such as 2/4`);
  }
  return { index, count };
}
