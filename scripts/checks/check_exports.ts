/**
 * Checks src against the rule in `unused_exports.ts`. Prints each violation, and exits with status 1 if there is any.
 *
 * @module
 */
import { readdirSync, readFileSync } from "node:fs";
import { checkUnusedExports } from "./unused_exports.ts";

const root = new URL("../..", import.meta.url);
const paths = ["src", "scripts", "tests"].flatMap((folder) =>
  readdirSync(new URL(folder, root), { recursive: true, encoding: "utf8" })
    .filter((path) => /\.tsx?$/.test(path)).map((path) => `${folder}/${path}`)
);
const violations = checkUnusedExports(
  ["main.ts", ...paths.sort()].map((path) => ({
    path,
    text: readFileSync(new URL(path, root), "utf8"),
  })),
);
for (const violation of violations) console.error(violation);
console.log(`exports: ${violations.length} violations`);
Deno.exit(violations.length > 0 ? 1 : 0);
