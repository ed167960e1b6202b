import assert from "node:assert/strict";
import { OfferedCleartext } from "./cleartext.ts";

Deno.test("each dropped packet is noticed, and repairs become rarer while packets are dropped", () => {
  let nowMs = 0;
  const offered = new OfferedCleartext({ monotonicMs: () => nowMs });
  let packets = 5n;
  const repairs: number[] = [];
  // The first reading only sets the baseline.
  assert(!offered.take(new Map([[20_001, packets]])));
  assert(!offered.has(20_001));
  for (; nowMs < 200_000; nowMs += 1_000) {
    if (offered.take(new Map([[20_001, ++packets], [20_002, 0n]]))) repairs.push(nowMs / 1_000);
  }
  assert.deepEqual(repairs, [0, 1, 3, 7, 15, 31, 63, 127, 191]);
  assert(offered.has(20_001) && !offered.has(20_002));
  nowMs += 60_000;
  assert(!offered.take(new Map([[20_001, packets]])));
  assert(!offered.has(20_001));
  // After a quiet minute the pauses begin again, also when a guard was installed again and counts from zero.
  assert(offered.take(new Map([[20_001, 1n]])));
  nowMs += 1_000;
  assert(offered.take(new Map([[20_001, 2n]])));
});
