import assert from "node:assert/strict";
import { KernelLag } from "./kernel_lag.ts";

function host() {
  const at = { nowMs: 0 };
  return { at, lag: new KernelLag({ monotonicMs: () => at.nowMs }) };
}

/** Each second a projection comes, while the kernel has the one before the last. */
function stream({ at, lag }: ReturnType<typeof host>, seconds: number): boolean[] {
  return Array.from({ length: seconds }, (_, second) => {
    at.nowMs = second * 1000;
    lag.received(`p${second}`, second < 2 ? null : `p${second - 2}`);
    return lag.isUpToDate(`p${second - 1}`);
  });
}

Deno.test("after a single change, only the newest projection is up to date", () => {
  const { at, lag } = host();
  assert(!lag.isUpToDate(null) && !lag.isUpToDate("kept"));
  lag.received("old", null);
  assert(lag.isUpToDate("old"));
  lag.received("new", "old");
  for (at.nowMs = 0; at.nowMs < 30_000; at.nowMs += 1000) assert(!lag.isUpToDate("old"));
  assert(lag.isUpToDate("new"));
});

Deno.test("a kernel that follows a stream of changes is up to date after 5 s", () => {
  const one = host();
  assert.deepEqual(stream(one, 60), [...Array(5).fill(false), ...Array(55).fill(true)]);
  assert(!one.lag.isUpToDate(null), "a kernel that refuses something");
  assert(!one.lag.isUpToDate("kept"), "a projection of an earlier process");
});

Deno.test("a kernel that stops following is out of date after 15 s", () => {
  const one = host();
  stream(one, 10);
  one.at.nowMs += 15_000;
  assert(one.lag.isUpToDate("p8"));
  one.at.nowMs++;
  assert(!one.lag.isUpToDate("p8"));
});

Deno.test("once the kernel has caught up, the next change is awaited again", () => {
  const one = host();
  stream(one, 10);
  one.lag.received("next", "p9");
  assert(!one.lag.isUpToDate("p9"));
});
