import assert from "node:assert/strict";
import { RoundTripEstimator } from "./round_trip.ts";

function after(...samples: number[]) {
  const estimator = new RoundTripEstimator();
  for (const one of samples) estimator.sample(one);
  return [estimator.smoothedMs, estimator.timeoutMs];
}

Deno.test("the estimate follows the formulas of RFC 6298", () => {
  assert.deepEqual(after(), [null, 0]);
  assert.deepEqual(after(80), [80, 240]);
  assert.deepEqual(after(80, 160), [90, 290]);
  assert.deepEqual(after(80, 160, 50), [85, 275]);
});

Deno.test("one sample is enough to notice a queue, and to forget it", () => {
  assert.ok(after(30, 30, 6000)[1] > 6000);
  assert.deepEqual(after(6000, 6000, 30), after(30));
});
