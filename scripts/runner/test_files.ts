/**
 * Finds the test files, and reads what each needs.
 *
 * @module
 */
import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { isTest } from "../checks/layers.ts";
import { parseUses, type Supply } from "./supplies.ts";
import type { TestFile } from "./test_plan.ts";

/** All files below these folders of the current directory, in order. */
export function pathsIn(...folders: readonly string[]): string[] {
  return folders.filter((folder) => existsSync(folder)).flatMap((folder) =>
    readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name))
  ).sort();
}

export function allTestFiles(): TestFile[] {
  return pathsIn("src", "scripts", "tests", "examples").filter((path) => path.endsWith("_test.ts"))
    .map((path) => ({ path, firstLine: Deno.readTextFileSync(path).split("\n", 1)[0] ?? "" }));
}

/** What the `// uses:` lines name: that of a file, and those of all the support of tests that it imports. */
export function usesOf(
  path: string,
  read: (path: string) => string = Deno.readTextFileSync,
): Supply[] {
  const modules = new Set([path]);
  const uses = new Set<Supply>();
  for (const module of modules) {
    const text = read(module);
    for (const supply of parseUses(text)) uses.add(supply);
    for (const [, relative = ""] of text.matchAll(/^import (?!type)[^;"]*"(\.[^"]+\.ts)";/gm)) {
      const imported = join(dirname(module), relative);
      if (imported.startsWith("tests/") || isTest(imported)) modules.add(imported);
    }
  }
  return [...uses];
}
