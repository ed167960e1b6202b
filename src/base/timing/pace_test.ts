import assert from "node:assert/strict";
import { Pace } from "./pace.ts";

Deno.test("after a burst a key waits, however many other keys come, and rest earns no more than a burst", () => {
  let nowMs = 0;
  const pace = new Pace({ monotonicMs: () => nowMs }, 200);
  const burst = () =>
    [1, 2, 3, 4].map(() => {
      pace.charge("a", 100);
      return pace.waitMs("a");
    });
  assert.deepEqual(burst(), [0, 0, 100, 200]);
  for (let key = 0; key < 5000; key++) pace.charge(`${key}`, 0);
  assert.deepEqual([pace.waitMs("a"), pace.waitMs("b")], [200, 0]);
  nowMs += 60_000;
  assert.deepEqual(burst(), [0, 0, 100, 200]);
});
