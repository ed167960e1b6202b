// needs: slow
import assert from "node:assert/strict";
import { mkdtempDisposableSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { bundleCommand } from "./bundle.ts";
import { mustRun, root } from "./commands.ts";

/** The minifier joins adjacent declarations, so they count as one. */
async function countUsing(command) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/bundle`);
  await mustRun([...command, "--code-splitting", `--outdir=${directory.path}`, `${root}/main.ts`]);
  const text = readdirSync(directory.path)
    .map((name) => Deno.readTextFileSync(`${directory.path}/${name}`)).join("\n");
  return text.replace(/^ *using \w+ = .*;\n(?= *using )/gm, "").match(/\busing [\w$]+ ?=/g).length;
}

// https://github.com/evanw/esbuild/issues/4482
Deno.test("the minifier keeps every `using` declaration", async () => {
  assert.equal(
    await countUsing(bundleCommand),
    await countUsing(bundleCommand.filter((word) => word !== "--minify")),
    "a `using` variable that is read only once, at the start of the next statement, is inlined and never disposed: use try/finally",
  );
});
