// uses: actionlint shellcheck
import assert from "node:assert/strict";
import { mustRun, root, run } from "../../scripts/packing/commands.ts";
import { pathsIn } from "../../scripts/runner/test_files.ts";

Deno.test("actionlint accepts the workflows", async () => {
  const programs = (await mustRun([`${root}/scripts/setup`, "--actionlint"])).trim();
  const workflows = pathsIn(`${root}/.github/workflows`);
  assert.notDeepEqual(workflows, []);
  const { code, stdout } = await run([`${programs}/actionlint`, ...workflows]);
  assert.deepEqual({ code, stdout }, { code: 0, stdout: "" });
});
