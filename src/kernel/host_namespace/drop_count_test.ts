import assert from "node:assert/strict";
import { boundDrops, DropCount } from "./drop_count.ts";

/** Readings as `arrived passed arrived`. A `!` marks those that must report new drops. */
const CASES: Readonly<Record<string, string>> = {
  "a packet that passes during a reading is no drop": "0 0 0, 7 8 8, 9 9 9, 9 9 10, 10 10 10",
  "it is none after earlier drops either": "0 0 0, 5 0 5, 5 1 6 !, 7 2 7, 7 3 8, 8 3 8, 8 3 8",
  "a packet between the counters is no drop": "0 0 0, 8 7 8, 8 8 8, 9 8 9, 9 9 9",
  "a table that is made again during a reading has no drops": "9 9 9, 9 0 0, 5 0 0, 0 0 0",
  "drops from before the agent's start are no news": "9 4 9, 9 4 9, 9 4 9",
  "a single drop is reported once": "0 0 0, 1 0 1, 1 0 1 !, 1 0 1, 1 0 1",
  "rare drops add up under heavy traffic": "0 0 0, 50 51 54, 70 70 74, 80 79 84, 90 88 94 !",
  "a new table's drops count from zero": "9 4 9, 0 0 0, 1 0 1, 1 0 1 !",
};

for (const [name, readings] of Object.entries(CASES)) {
  Deno.test(name, () => {
    const count = new DropCount();
    for (const reading of readings.split(", ")) {
      const [arrived = 0n, passed = 0n, later = 0n] = reading.split(" ", 3).map(BigInt);
      assert.equal(count.note(boundDrops(arrived, passed, later)), reading.endsWith("!"), reading);
    }
  });
}

Deno.test("drops from before a repair are not reported after it", () => {
  const count = new DropCount();
  count.note(boundDrops(0n, 0n, 0n));
  count.dismiss(boundDrops(5n, 1n, 6n));
  assert.deepEqual([1, 2].map(() => count.note(boundDrops(6n, 1n, 6n))), [false, false]);
});
