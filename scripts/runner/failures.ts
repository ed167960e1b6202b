/**
 * The files and checks that `--failed` runs: those that have failed, or that `--fail-fast` has left out, and that have
 * not passed since. The list outlasts an edit, so it has no results: it only chooses.
 *
 * @module
 */
import { existsSync, rmSync } from "node:fs";
import { dirname } from "node:path";

export type Failure = "failed" | "not run";

export class Failures {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** The keys are those of `Job.parts`. */
  read(): Map<string, Failure> {
    if (!existsSync(this.#path)) return new Map();
    return new Map(JSON.parse(Deno.readTextFileSync(this.#path)));
  }

  /** A part that has failed stays so when a later run leaves it out. */
  note(parts: readonly string[], result: Failure | "passed"): void {
    const noted = this.read();
    const before = JSON.stringify([...noted]);
    for (const part of parts) {
      if (result === "passed") noted.delete(part);
      else if (noted.get(part) !== "failed") noted.set(part, result);
    }
    const text = JSON.stringify([...noted]);
    if (text === before) return;
    if (noted.size === 0) return rmSync(this.#path, { force: true });
    Deno.mkdirSync(dirname(this.#path), { recursive: true });
    const making = `${this.#path}.${crypto.randomUUID()}`;
    Deno.writeTextFileSync(making, text);
    Deno.renameSync(making, this.#path);
  }
}
