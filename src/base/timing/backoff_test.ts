import assert from "node:assert/strict";
import { Backoff } from "./backoff.ts";

const LIMITS = { firstMs: 100, longestMs: 500 };

Deno.test("a backoff doubles up to its limit, and begins again after a reset", () => {
  const backoff = new Backoff(LIMITS);
  assert.deepEqual(Array.from({ length: 5 }, () => backoff.next()), [100, 200, 400, 500, 500]);
  backoff.reset();
  assert.equal(backoff.ms, 100);
});

Deno.test("jitter begins at half the time, and ends below it unless it is wider", () => {
  const [lowest, highest] = [{ below: () => 0 }, { below: (limit: number) => limit - 1 }];
  assert.equal(new Backoff(LIMITS).nextJittered(lowest), 50);
  assert.equal(new Backoff(LIMITS).nextJittered(highest), 99);
  assert.equal(new Backoff(LIMITS).nextJittered(highest, 1), 149);
});
