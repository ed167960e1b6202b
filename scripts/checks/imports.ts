/**
 * The rule that each import finds its file and its names, as a pure check. The type checker does not see tests and
 * scripts, so a rename would otherwise break a suite that runs seldom. It relies on the layout of `deno fmt`.
 *
 * @module
 */
import { dirname, join } from "node:path";

const IMPORT =
  /^(?:import|export) (?:type )?(?:(?:\{([^}]*)\}|[\w* ]+) from )?"(\.[^"$]*\.tsx?)"[; ]/gm;
const DYNAMIC_IMPORT = /\bawait import\(\s*"(\.[^"$]*\.tsx?)"/g;
const DECLARATION =
  /^export (?:declare |abstract |async )*(?:function\*?|const|let|class|interface|type|\* as) ([\w$]+)/gm;
const LIST = /^export (?:type |const )?[{[]([^}\]]*)[}\]]/gm;
const EVERYTHING = /^export (?:type )?\* from "(\.[^"]*)";/gm;

/** The texts of all modules, by their paths. */
type Modules = ReadonlyMap<string, string>;

/** All violations, one sentence each. */
export function* checkImports(modules: Modules): Generator<string> {
  const exports = new Map(modules.keys().map((path) => [path, new Set(exportsOf(path, modules))]));
  for (const [path, text] of modules) {
    const imports = [
      ...text.matchAll(IMPORT).map(([, list = "", from = ""]) => ({ list, from })),
      ...text.matchAll(DYNAMIC_IMPORT).map(([, from = ""]) => ({ list: "", from })),
    ];
    for (const { list, from } of imports) {
      const target = join(dirname(path), from);
      const offered = exports.get(target);
      if (offered === undefined) yield `${path} imports ${target}, which does not exist`;
      for (const [name = ""] of entriesOf(list)) {
        if (offered?.has(name) === false) yield `${path} imports ${name}, which ${target} lacks`;
      }
    }
  }
}

function* exportsOf(path: string, modules: Modules): Generator<string> {
  const text = modules.get(path) ?? "";
  for (const [, name = ""] of text.matchAll(DECLARATION)) yield name;
  for (const [, list = ""] of text.matchAll(LIST)) {
    for (const names of entriesOf(list)) yield names.at(-1) ?? "";
  }
  for (const [, from = ""] of text.matchAll(EVERYTHING)) {
    yield* exportsOf(join(dirname(path), from), modules);
  }
}

/** `a, type B as C` gives `[["a"], ["B", "C"]]`. */
function entriesOf(list: string): string[][] {
  return list.replace(/\/\*[^]*?\*\/|\/\/.*/g, "").split(",").map((entry) => entry.trim())
    .filter(Boolean).map((entry) => entry.replace(/^type /, "").split(/ as |: /));
}
