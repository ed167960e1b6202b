/**
 * The code that is simulated: the product itself, or a copy with a mistake.
 *
 * @module
 */
import { readdirSync } from "node:fs";
import { dirname } from "node:path";

/** The modules that a simulation runs. */
export interface Program {
  readonly raft: typeof import("../../../src/lib/raft/mod.ts");
  readonly state: typeof import("../../../src/manager/state/mod.ts");
}

/** A mistake: a text in one file is replaced. */
export interface Edit {
  /** `lib/raft/election.ts` */
  readonly file: string;
  /** The original text, which must occur exactly once. */
  readonly before: string;
  readonly after: string;
}

const source = new URL("../../../src/", import.meta.url);

/** Loads the program without a mistake. */
export async function realProgram(): Promise<Program> {
  return {
    raft: await import("../../../src/lib/raft/mod.ts"),
    state: await import("../../../src/manager/state/mod.ts"),
  };
}

/** A copy of the program with these mistakes, in a folder of its own. */
export async function flawedProgram(folder: string, edits: readonly Edit[]): Promise<Program> {
  const copied = ["lib/raft/", "manager/state/"];
  const paths = copied.flatMap((top) =>
    readdirSync(new URL(top, source), { recursive: true, encoding: "utf8" }).map((file) =>
      top + file
    )
  ).filter((path) => path.endsWith(".ts") && !path.endsWith("_test.ts"));
  const lost = edits.find(({ file }) => !paths.includes(file));
  if (lost !== undefined) {
    throw new Error(`Cannot plant a mistake in ${lost.file}: it is not copied`);
  }
  for (const path of paths) {
    const original = new URL(path, source);
    let text = Deno.readTextFileSync(original);
    for (const edit of edits.filter((edit) => edit.file === path)) {
      const found = text.split(edit.before).length - 1;
      if (found !== 1) {
        throw new Error(`Cannot plant a mistake in ${path}: found ${found} times: ${edit.before}`);
      }
      text = text.replace(edit.before, () => edit.after);
    }
    // No mistakes are planted in other folders, so they are not copied.
    text = text.replaceAll(/(?<=from ")\.\.\/[^"]+/g, (specifier) => {
      const { href } = new URL(specifier, original);
      return copied.some((top) => href.startsWith(source.href + top)) ? specifier : href;
    });
    Deno.mkdirSync(dirname(`${folder}/${path}`), { recursive: true });
    Deno.writeTextFileSync(`${folder}/${path}`, text);
  }
  const [raft, state] = await Promise.all(
    copied.map((top) => import(`file://${folder}/${top}mod.ts`)),
  );
  return { raft, state };
}
