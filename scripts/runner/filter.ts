/**
 * Tells a filter that is a path from one that may be a test's name.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { relative, resolve } from "node:path";
import { suiteOf, type TestFile } from "./test_plan.ts";

/** The start or the end of a path, even of a mistyped one. A slash is not enough, because tests' names contain routes. */
const LIKE_PATH = /^(\.\.?|src|scripts|tests|examples)\/|\.tsx?$/;

/** The filter as a path from the project's root, which is the current directory. Undefined if it is not a path. */
export function pathIn(filter: string): string | undefined {
  const isPath = LIKE_PATH.test(filter) || filter === "." ||
    filter.includes("/") && existsSync(filter);
  if (!isPath) return undefined;
  const path = relative(".", resolve(filter));
  return path !== "" && filter.endsWith("/") ? `${path}/` : path;
}

/** Explains why a path has no tests in the size or suite `scope`. */
export function noTestsIn(path: string, scope: string, all: readonly TestFile[]): Error {
  const others = all.filter((file) => file.path.includes(path));
  if (others.length > 0) {
    const [suite, second] = new Set(others.map((file) => suiteOf(file.path)));
    const command = `./scripts/test ${second === undefined ? suite : "all"} ${path}`;
    return new Error(`"${scope}" has none of the tests in ${path}; run them with: ${command}`);
  }
  const beside = path.replace(/\.tsx?$/, "_test.ts");
  const advice = all.some((file) => file.path === beside)
    ? `its tests are in ${beside}`
    : "to list the test files, run: ./scripts/test all --list";
  return new Error(`${path} has no tests; ${advice}`);
}
