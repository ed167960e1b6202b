import { dirname, resolve } from "node:path";
import { encodeUtf8 } from "../../base/mod.ts";
import { isReadOnly } from "../../lib/layout/mod.ts";
import { fsyncDirectory, writeFileDurably } from "../../lib/sys/mod.ts";
import { isThere, readIfThere, removeIfThere } from "../files/mod.ts";

/** The first lines of the self-extracting file of every version. */
const STUB_HEAD = /^#!\/bin\/sh\n# agent (\S+) \(\S+\) for \S+ Linux, in one file/;

/** The files of `agent install` below a prefix such as `/usr/local`. */
export class ProgramFiles {
  /** Path of the program. */
  readonly program: string;
  readonly #companions: ReadonlyMap<string, string>;

  /** @param companions the texts of the manual page and the completions, by their paths below the prefix */
  constructor(prefix: string, companions: ReadonlyMap<string, string>) {
    this.program = resolve(prefix, "bin/agent");
    this.#companions = new Map(
      [...companions].map(([path, text]) => [resolve(prefix, path), text]),
    );
  }

  /** Whether the program there is some version of this one. `agent` is a common name. */
  hasAgent(): boolean {
    if (!isThere(this.program)) return false;
    return versionOfProgram(this.program) !== null ||
      [...this.#companions].some(([path, text]) => readIfThere(path) === text);
  }

  /** Copies a program here. A running agent goes on with its old file. Returns the paths, the program first. */
  write(source: string): readonly string[] {
    const fixed = [this.program, ...this.#companions.keys()].map((path) => dirname(path)).find(
      isReadOnly,
    );
    if (fixed !== undefined) {
      throw new Error(
        `${fixed} is read-only. Choose a writable place with \`agent install --prefix DIR\``,
      );
    }
    const write = (path: string, bytes: Uint8Array, mode: number) => {
      Deno.mkdirSync(dirname(path), { recursive: true, mode: 0o755 });
      writeFileDurably(path, bytes, mode);
    };
    for (const [path, text] of this.#companions) write(path, encodeUtf8(text), 0o644);
    if (!isSameFile(this.program, source)) write(this.program, Deno.readFileSync(source), 0o755);
    return [this.program, ...this.#companions.keys()];
  }

  /** Removes the files. Returns their paths. */
  remove(): readonly string[] {
    const paths = [this.program, ...this.#companions.keys()].filter(isThere);
    const fixed = paths.find((path) => isReadOnly(dirname(path)));
    if (fixed !== undefined) {
      throw new Error(`${fixed} is read-only. Remove it from the system's image`);
    }
    paths.forEach(removeIfThere);
    return paths;
  }

  /**
   * Replaces the program with a link to a different one, and removes the other files. The path leads to a program at
   * every moment, because units and scripts have it.
   */
  giveWayTo(program: string): void {
    const link = `${this.program}.new`;
    removeIfThere(link);
    Deno.symlinkSync(program, link);
    Deno.renameSync(link, this.program);
    fsyncDirectory(dirname(this.program));
    for (const path of this.#companions.keys()) removeIfThere(path);
  }
}

/** The version of a self-extracting program, without running it; null: there is none at this path, or it cannot be read. */
export function versionOfProgram(path: string): string | null {
  try {
    using file = Deno.openSync(path);
    const head = new Uint8Array(256);
    file.readSync(head);
    return STUB_HEAD.exec(new TextDecoder().decode(head))?.[1] ?? null;
  } catch {
    return null;
  }
}

/** Whether both paths lead to one file that exists. */
export function isSameFile(one: string, other: string): boolean {
  return isThere(one) && isThere(other) && Deno.realPathSync(one) === Deno.realPathSync(other);
}
