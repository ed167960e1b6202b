/**
 * The rules for the shape of the tree, as a pure check. It also finds rules that name a file which is gone: such a
 * rule would pass in silence.
 *
 * @module
 */
import { allowed, folderOf, hostParts, isTest, privileged, type SourceFile } from "./layers.ts";
import { pureFiles } from "./pure_files.ts";

/** Maximum number of files in one folder of src, without tests. */
const MAX_FILES = 40;
/** Maximum number of lines of the composition, without tests. */
const MAX_COMPOSITION_LINES = 2_500;

/** All violations in the whole tree, one sentence each. */
export function checkTree(files: readonly SourceFile[]): string[] {
  const source = files.filter(({ path }) => folderOf(path) !== undefined && !isTest(path));
  const paths = source.map(({ path }) => path);
  return [...idleRules(paths), ...crowdedFolders(paths), ...overgrownComposition(source)];
}

function* idleRules(paths: readonly string[]): Generator<string> {
  const entries = paths.flatMap((path) => path.match(/^src\/(.+)\/mod\.ts$/)?.[1] ?? []);
  const named = new Set(
    Object.entries(allowed).flat().join(" ").match(/(?<!:)\b[a-z][a-z0-9_/]*/g),
  );
  for (const folder of named.difference(new Set(entries))) {
    yield `the table of layers names ${folder}, and there is no src/${folder}/mod.ts`;
  }
  for (const folder of entries.filter((entry) => !Object.hasOwn(allowed, entry))) {
    if (hostParts.some((part) => folder === `host/${part}`)) continue;
    yield `src/${folder} has a mod.ts, and is not in the table of layers`;
  }
  for (const place of Object.values(privileged)) {
    if (!paths.some((path) => path.startsWith(place))) {
      yield `no file matches the privileged ${place}`;
    }
  }
  for (const pattern of pureFiles) {
    if (!paths.some((path) => pattern.test(path))) yield `no file matches the pure ${pattern}`;
  }
}

function* crowdedFolders(paths: readonly string[]): Generator<string> {
  const folders = Map.groupBy(paths, (path) => path.slice(0, path.lastIndexOf("/")));
  for (const [folder, { length }] of folders) {
    if (length > MAX_FILES) {
      yield `${folder} has ${length} files, over ${MAX_FILES}: sort them by subject`;
    }
  }
}

function* overgrownComposition(source: readonly SourceFile[]): Generator<string> {
  const lines = source.filter(({ path }) => folderOf(path) === "agent")
    .reduce((sum, { text }) => sum + text.split("\n").length - 1, 0);
  if (lines > MAX_COMPOSITION_LINES) {
    yield `src/agent has ${lines} lines, over ${MAX_COMPOSITION_LINES}: a rule belongs to one of the sides`;
  }
}
