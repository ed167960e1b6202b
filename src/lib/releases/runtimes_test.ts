import assert from "node:assert/strict";
import { mkdtempDisposableSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { ProgramStore } from "./mod.ts";

Deno.test("a host that is short of space removes the runtimes that nothing runs or unpacks", async () => {
  using state = mkdtempDisposableSync(`${tmpdir()}/runtimes`);
  const [base, used, unused] = [`${state.path}/runtime`, "a".repeat(64), "b".repeat(64)];
  for (const name of [used, unused, "tmp.7"]) {
    Deno.mkdirSync(`${base}/${name}`, { recursive: true });
  }
  Deno.copyFileSync("/bin/sleep", `${base}/${used}/agent`);
  await using _running = new Deno.Command(`${base}/${used}/agent`, { args: ["600"] }).spawn();
  const left = () => {
    assert.throws(() => new ProgramStore(state.path).requireRoom(1e18, base), /needs/);
    return readdirSync(base).sort();
  };
  {
    using lock = Deno.createSync(`${base}/lock`);
    lock.lockSync(true);
    assert.deepEqual(left(), [used, unused, "lock", "tmp.7"]);
    lock.unlockSync();
  }
  assert.deepEqual(left(), [used, "lock"]);
});
