/**
 * Checks the types of the product's source, and of the examples in its doc comments. Tests are only linted.
 *
 * @module
 */
import { sourcePaths } from "./source_paths.ts";

const { code } = await new Deno.Command(Deno.execPath(), {
  args: ["check", "--quiet", "--doc", ...sourcePaths()],
  cwd: new URL("../..", import.meta.url),
}).spawn().status;
Deno.exit(code);
