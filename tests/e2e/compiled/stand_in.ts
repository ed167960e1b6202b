/**
 * The nearest thing to the compiled program that needs no `denort`: the pinned Deno runs the entry that would be compiled,
 * with the flags of `deno compile`, and without the stub. docs/develop/releases.md says what that covers.
 *
 * @module
 */
import assert from "node:assert/strict";
import { buildInfo, bundle } from "../../../scripts/packing/bundle.ts";
import { root } from "../../../scripts/packing/commands.ts";
import { COMPILE_FLAGS, withTrial } from "../../../scripts/packing/compiled.ts";

/** Gives the entry what `denort` would: it is told that it is compiled, and that the called file is its executable. */
const START = `import process from "node:process";
Object.defineProperty(Deno, "build", { value: { ...Deno.build, standalone: true } });
Deno.execPath = () => Deno.realPathSync(process.argv0);
await import("./entry.js");
`;

async function makeStandIn(directory: string): Promise<string> {
  const entry = await withTrial(await bundle(`${root}/main.ts`, await buildInfo(), directory));
  const start = entry.replace(/entry\.js$/, "start.js");
  Deno.writeTextFileSync(start, START);
  // A process has the name of its executable.
  const runtime = `${Deno.makeTempDirSync({ dir: directory })}/agent`;
  Deno.copyFileSync(Deno.execPath(), runtime);
  const command = `"${runtime}" run ${COMPILE_FLAGS.join(" ")} "${start}"`;
  Deno.writeTextFileSync(`${directory}/agent`, `#!/bin/bash\nexec -a "$0" ${command} "$@"\n`);
  // Some tests run it as a plain user.
  assert(new Deno.Command("chmod", { args: ["-R", "a+rx", directory] }).outputSync().success);
  return `${directory}/agent`;
}

/** Declares the tests of these files of `tests/e2e`, with the stand-in as their program. */
export async function testStandIn(...files: readonly string[]): Promise<void> {
  const directory = Deno.makeTempDirSync({ prefix: "agent-stand-in-" });
  addEventListener("unload", () => Deno.removeSync(directory, { recursive: true }));
  Deno.env.set("AGENT", await makeStandIn(directory));
  // The lab reads that variable when it is loaded.
  const { withCluster } = await import("../../lab/cluster/cluster.ts");

  Deno.test("the agent that init starts is the compiled entry, with its flags", () =>
    withCluster(1, async ({ manager }) => {
      const words = (await manager.sh(`cat /proc/${manager.agentPid()}/cmdline`)).split("\0");
      assert.deepEqual(words.slice(0, COMPILE_FLAGS.length + 2), [
        `${directory}/agent`,
        "run",
        ...COMPILE_FLAGS,
      ]);
    }));
  for (const file of files) await import(`../${file}`);
}
