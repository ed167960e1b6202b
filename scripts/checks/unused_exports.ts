/**
 * The rule that the product has no code that nothing calls, as a pure check. It counts words and needs no compiler. So it
 * is quick, and overlooks a name that stands for two things.
 *
 * @module
 */
import { isTest, type SourceFile } from "./layers.ts";

/** Names that stay although only tests use them, or nothing that this check sees, with the reason. */
export const keptUnused: Readonly<Record<string, string>> = {
  toJSON: "`JSON.stringify` calls it",
  XFRMNLGRP_ACQUIRE: "a test makes a larval SA with it",
  setNamespaceId: "tests of notifications from other namespaces need a known id",
  OLDER_HOSTS: "the compiler demands its rows, and a test holds them against projections",
  endpointByName: "tests check the index of names through it",
};

const THIS_FILE = "scripts/checks/unused_exports.ts";
const COMMENT = /^ *(?:\/\*[^]*?\*\/|\/\/.*)/gm;
/** These only pass a name on. */
const IMPORT_OR_REEXPORT = /^(?:import|export) (?:type )?\{([^}]*)\} from "[^"]*";/gm;
const EXPORT = /^export (?:abstract |async )?(?:function\*?|const|class|interface|type) (\w+)/gm;
const EXPORTED_CLASS = /^export (?:abstract )?class [^]*?^\}/gm;
const METHOD = /^ {2}(?:static |async |get )*\*?(\w+)[(<]/gm;

/** All violations, one sentence each. */
export function checkUnusedExports(
  files: readonly Pick<SourceFile, "path" | "text">[],
  kept: Readonly<Record<string, string>> = keptUnused,
): string[] {
  const sources = files.filter(({ path }) => path !== THIS_FILE)
    .map(({ path, text }) => ({ path, code: codeOf(text) }));
  // The lab, the benchmarks and the folders `testing` are programs, too.
  const inPrograms = countWords(sources.filter(({ path }) => !path.endsWith("_test.ts")));
  const inTests = countWords(sources.filter(({ path }) => path.endsWith("_test.ts")));
  const product = sources.filter(({ path }) => path.startsWith("src/") && !isTest(path));
  const unused = product.flatMap(({ path, code }) =>
    declaredIn(code).filter((name) => inPrograms.get(name) === 1).map((name) => ({ path, name }))
  );
  return [
    ...unused.filter(({ name }) => !Object.hasOwn(kept, name)).map(({ path, name }) =>
      inTests.has(name)
        ? `${path}: only tests use ${name}. Remove it, move it into a folder testing/, or give its reason in ${THIS_FILE}`
        : `${path}: nothing uses ${name}. Remove it`
    ),
    ...Object.keys(kept).filter((name) => !unused.some((one) => one.name === name)).map((name) =>
      `${name} is used, or gone: remove it from the list in ${THIS_FILE}`
    ),
  ];
}

/** Without the places where a name stands and is not used. A name that is imported as a different one counts as used. */
function codeOf(text: string): string {
  return text.replace(COMMENT, "").replace(
    IMPORT_OR_REEXPORT,
    (_, names: string) => names.match(/\w+(?= as )/g)?.join(" ") ?? "",
  );
}

/** The exports, and the public methods of exported classes. */
function declaredIn(code: string): string[] {
  const methods = (code.match(EXPORTED_CLASS) ?? []).flatMap((one) => [...one.matchAll(METHOD)]);
  return [...code.matchAll(EXPORT), ...methods].map(([, name = ""]) => name);
}

function countWords(sources: readonly { readonly code: string }[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { code } of sources) {
    for (const word of code.match(/(?<![#\w])\w+/g) ?? []) {
      counts.set(word, (counts.get(word) ?? 0) + 1);
    }
  }
  return counts;
}
