/**
 * The compiled form, as far as it can be tested without its runtime `denort`. For `deno compile`, `/bin/true` takes
 * the runtime's place. For the trial, Deno runs the modules that would be compiled.
 *
 * @module
 */
import assert from "node:assert/strict";
import { bundle } from "../../scripts/packing/bundle.ts";
import { mustRun, root, run } from "../../scripts/packing/commands.ts";
import { compile, tryProgram, withTrial } from "../../scripts/packing/compiled.ts";
import { AGENT_VERSION } from "../../src/agent/version.ts";

const STAND_IN = { DENORT_BIN: "/bin/true" };
const SMALL_PROGRAM = `${root}/tests/integration/binary_program.ts`;

async function inDirectory(test: (directory: string) => Promise<void>): Promise<void> {
  const directory = Deno.makeTempDirSync();
  try {
    await test(directory);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

Deno.test("a compiled program has no code cache, which would be in /tmp", () =>
  inDirectory(async (directory) => {
    assert.equal(await compile(SMALL_PROGRAM, `${directory}/agent`, STAND_IN), undefined);
    const [, key] = /"code_cache_key":(\w+)/.exec(Deno.readTextFileSync(`${directory}/agent`)) ??
      [];
    assert.equal(key, "null");
  }));

Deno.test("when a compiled program fails its trial, the build says so and makes the other form", () =>
  inDirectory(async (directory) => {
    const build = [`${root}/scripts/build`, `--entry=${SMALL_PROGRAM}`, `--output=${directory}`];
    const { code, stderr } = await run(build, { env: STAND_IN });
    assert.equal(code, 0, stderr);
    assert.match(
      stderr,
      /: self-extracting .*: the compiled program failed its trial at `--version`/,
    );
    assert.match(await mustRun(["head", "-n", "2", `${directory}/agent`]), /Linux, in one file/);
  }));

Deno.test("the agent passes the trial, and a module that cannot be loaded fails it", () =>
  inDirectory(async (directory) => {
    const info = { version: AGENT_VERSION, commit: "0123456789ab" };
    const entry = await withTrial(await bundle(`${root}/main.ts`, info, directory));
    const command = [Deno.execPath(), "run", "--allow-all", "--no-config", entry];
    const trial = () => tryProgram(command, info, Deno.makeTempDirSync({ dir: directory }));
    assert.equal(await trial(), undefined);
    const [daemon] = /daemon-\d+\.js/.exec(Deno.readTextFileSync(entry)) ?? [];
    Deno.writeTextFileSync(entry.replace(/entry\.js$/, `${daemon}`), "throw new Error('broken')");
    assert.match(await trial() ?? "", /at `try-parts`.*: daemon-\d+\.js: Error: broken$/);
  }));
