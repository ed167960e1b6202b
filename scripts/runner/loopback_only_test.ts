// needs: root
import assert from "node:assert/strict";
import { availableCpus } from "./child.ts";
import { testJob } from "./jobs.ts";
import { RunDirectory } from "./run_directory.ts";
import { hasOwnNetwork } from "./supplies.ts";
import { planRuns } from "./test_plan.ts";

Deno.test("a test that dials outside fails, and one that imports a package does not", async () => {
  assert(hasOwnNetwork(), "without a network of its own, the packet would leave this machine");
  using work = new RunDirectory("agent-guard");
  const path = `${work.path}/dials_test.ts`;
  Deno.writeTextFileSync(
    path,
    `import "fast-check";
    const dial = (hostname) => Deno.connect({ hostname, port: 9 }).catch(() => {});
    Deno.test("near", () => dial("127.0.0.1"));
    Deno.test("far", () => dial("192.0.2.1"));`,
  );
  const [run] = planRuns([{ path, firstLine: "" }], new Set());
  const setting = {
    cpu: availableCpus()[0],
    work: work.path,
    signal: new AbortController().signal,
    timeoutSeconds: 60,
  };
  const { passed, failed, details } = await testJob(run, {}).run(setting);
  assert.deepEqual({ passed, failed }, { passed: 1, failed: 1 }, details);
  assert.match(details, /^far .*\n.*This test dials outside/m);
});
