/**
 * The last commit at which each job passed.
 *
 * Runs write only to a journal in `dist`, so they leave the checkout clean. {@linkcode Passes.save} merges journals into
 * the committed record.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname } from "node:path";

export const RECORD = "scripts/runner/passes.json";
const JOURNAL = "test-runs/passes.json";
/** The runner's own records. A change to them is no change to what is tested. */
const RECORDS = [RECORD, "scripts/runner/times.json"];

/** `DATE HASH`, with the commit date in UTC. Newer commits sort later, without the history and after a rebase. */
export type Commit = string;

function git(checkout: string, ...args: string[]): string | undefined {
  const { status, stdout } = spawnSync("git", ["-C", checkout, "--no-optional-locks", ...args]);
  return status === 0 ? stdout.toString().trim() : undefined;
}

/** The commit that a revision names; undefined if git does not know it. */
export function commitAt(checkout: string, revision: string): Commit | undefined {
  const log = ["log", "-1", "--no-show-signature", "--format=%ct %H", "--end-of-options"];
  const [seconds, hash] = git(checkout, ...log, revision, "--")?.split(" ") ?? [];
  if (hash === undefined) return undefined;
  return `${new Date(Number(seconds) * 1000).toISOString().slice(0, 19)}Z ${hash.slice(0, 12)}`;
}

/** The commit that is checked out; undefined if there are uncommitted changes, or git cannot tell. */
export function cleanCommit(checkout: string): Commit | undefined {
  // An unpacked archive may lie in an ignored directory of some other repository.
  if (!existsSync(`${checkout}/.git`)) return undefined;
  const excluded = RECORDS.map((path) => `:!${path}`);
  const changes = git(checkout, "status", "--porcelain", "--untracked-files=normal", ...excluded);
  return changes === "" ? commitAt(checkout, "HEAD") : undefined;
}

export class Passes {
  readonly #checkout: string;
  readonly #record: string;
  readonly #journal: string;
  readonly #jobs: readonly { readonly name: string; readonly parts: readonly string[] }[];
  readonly #passedParts = new Set<string>();
  #commit: Commit | undefined;

  /** Create it before the build, so that it sees the source that gets tested. */
  constructor(
    { checkout, dist }: { readonly checkout: string; readonly dist: string },
    jobs: readonly { readonly name: string; readonly parts: readonly string[] }[],
  ) {
    this.#checkout = checkout;
    this.#record = `${checkout}/${RECORD}`;
    this.#journal = `${dist}/${JOURNAL}`;
    this.#jobs = jobs;
    this.#commit = cleanCommit(checkout);
  }

  /** The commit that this run's passes are credited to, if any. */
  get commit(): Commit | undefined {
    return this.#commit;
  }

  /** The last pass of each job, from the record and the journal. */
  read(): Map<string, Commit> {
    return newest([this.#record, this.#journal].flatMap(readFile));
  }

  /** Notes that these parts have passed. A job is credited once all of its parts have. */
  note(parts: readonly string[]): void {
    // After an edit nothing more counts, even if it is undone: the program may have been built from it.
    if (this.#commit && cleanCommit(this.#checkout) !== this.#commit) this.#commit = undefined;
    const commit = this.#commit;
    if (commit === undefined) return;
    for (const part of parts) this.#passedParts.add(part);
    const passed = this.#jobs.filter((job) =>
      job.parts.every((part) => this.#passedParts.has(part))
    )
      .map(({ name }): Row => [name, commit]);
    writeFile(this.#journal, newest([...readFile(this.#journal), ...passed]));
  }

  /**
   * Merges the journals of this checkout and of `clones` into the record, and drops the jobs that no longer exist.
   *
   * @returns how many jobs have a newer pass now
   */
  save(clones: readonly string[] = []): number {
    const journals = clones.map((clone) => `${clone}/dist/${JOURNAL}`);
    const missing = journals.find((path) => !existsSync(path));
    if (missing !== undefined) throw new Error(`no passes to import: ${missing} does not exist`);
    const before = new Map(readFile(this.#record));
    const names = new Set(this.#jobs.map(({ name }) => name));
    const rows = [...this.read(), ...journals.flatMap(readFile)];
    const after = newest(rows.filter(([name]) => names.has(name)));
    writeFile(this.#record, after);
    return [...after].filter(([name, commit]) => before.get(name) !== commit).length;
  }
}

type Row = [job: string, commit: Commit];

function newest(rows: readonly Row[]): Map<string, Commit> {
  const passes = new Map<string, Commit>();
  for (const [job, commit] of rows) if (commit > (passes.get(job) ?? "")) passes.set(job, commit);
  return passes;
}

function readFile(path: string): Row[] {
  try {
    return existsSync(path) ? Object.entries(JSON.parse(Deno.readTextFileSync(path))) : [];
  } catch (cause) {
    throw new Error(`cannot read ${path}: ${cause}`, { cause });
  }
}

function writeFile(path: string, passes: ReadonlyMap<string, Commit>): void {
  const text = JSON.stringify(Object.fromEntries([...passes].sort()), null, 2);
  const temporary = `${path}.${crypto.randomUUID()}`;
  Deno.mkdirSync(dirname(path), { recursive: true });
  Deno.writeTextFileSync(temporary, `${text}\n`);
  Deno.renameSync(temporary, path);
}
