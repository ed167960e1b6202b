/**
 * Checks all code against the rule in `imports.ts`. Prints each violation, and exits with status 1 if there is any.
 *
 * @module
 */
import { pathsIn } from "../runner/test_files.ts";
import { checkImports } from "./imports.ts";

const paths = ["main.ts", ...pathsIn("src", "scripts", "tests")].filter((one) =>
  /\.tsx?$/.test(one)
);
const modules = new Map(paths.map((path) => [path, Deno.readTextFileSync(path)]));
const violations = [...checkImports(modules)];
for (const violation of violations) console.error(violation);
console.log(`imports: ${violations.length} violations`);
Deno.exit(violations.length > 0 ? 1 : 0);
