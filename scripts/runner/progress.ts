/**
 * The results of a run so far, on disk, so that an interrupted run can go on. A failure stands like any other result:
 * going on is no second try.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { existsSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import type { Outcome } from "./jobs.ts";

/** Names a run by its settings and by the content of its files, because an archive has no commit. */
export function runName(settings: unknown, paths: readonly string[]): string {
  const hash = createHash("sha256").update(JSON.stringify(settings));
  for (const path of paths) hash.update(`\0${path}\0`).update(Deno.readFileSync(path));
  return hash.digest("hex").slice(0, 16);
}

export class Progress {
  readonly #path: string;
  readonly #outcomes: Map<string, Outcome>;

  constructor(path: string, { continues }: { readonly continues: boolean }) {
    this.#path = path;
    if (!continues) this.end();
    this.#outcomes = new Map(existsSync(path) ? JSON.parse(Deno.readTextFileSync(path)) : []);
  }

  outcomeOf(title: string): Outcome | undefined {
    return this.#outcomes.get(title);
  }

  add(title: string, outcome: Outcome): void {
    this.#outcomes.set(title, outcome);
    Deno.mkdirSync(dirname(this.#path), { recursive: true });
    Deno.writeTextFileSync(`${this.#path}.new`, JSON.stringify([...this.#outcomes]));
    Deno.renameSync(`${this.#path}.new`, this.#path);
  }

  /** A run that has ended leaves nothing to go on with. */
  end(): void {
    rmSync(this.#path, { force: true });
  }
}
