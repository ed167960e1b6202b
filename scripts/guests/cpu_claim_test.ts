import assert from "node:assert/strict";
import { claimCpu } from "./cpu_claim.ts";

Deno.test("guests share a CPU only when none is free", () => {
  const directory = Deno.makeTempDirSync();
  for (const cpu of [0, 1]) Deno.mkdirSync(`${directory}/cpu${cpu}`);
  const claim = () => claimCpu([0, 1], directory);
  using first = claim();
  for (let round = 0; round < 2; round++) {
    using second = claim(), third = claim();
    assert.deepEqual([first.cpu, second.cpu, third.cpu], [1, 0, 1]);
  }
  Deno.removeSync(directory, { recursive: true });
  assert.equal(claim().cpu, 1);
});
