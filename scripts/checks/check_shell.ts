/**
 * Runs ShellCheck on every shell script of the project.
 *
 * @module
 */
import { basename } from "node:path";
import { pathsIn } from "../runner/test_files.ts";

const isShell = (path: string): boolean =>
  path.endsWith(".sh") ||
  !basename(path).includes(".") && /^#!.*sh\n/.test(Deno.readTextFileSync(path));

const scripts = pathsIn(".ci", "examples", "scripts", "src", "tests").filter(isShell);
// The remarks below a warning differ between its versions.
const args = ["--severity=warning", ...scripts];
Deno.exit((await new Deno.Command("shellcheck", { args }).spawn().status).code);
