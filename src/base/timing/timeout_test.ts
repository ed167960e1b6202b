import assert from "node:assert/strict";
import { HandClock } from "../testing/clock.ts";
import { scheduleTimeout } from "./timeout.ts";

/** When a timeout of 1 s ends, if each timer comes as late as `lateMsOf` says. */
function endOf(lateMsOf, steps = undefined) {
  const hand = new HandClock();
  let [timers, endedAtMs] = [0, null];
  const clock = {
    monotonicMs: () => hand.monotonicMs(),
    schedule: (delayMs, callback) => hand.schedule(delayMs + lateMsOf(timers++), callback),
  };
  scheduleTimeout(clock, 1_000, () => endedAtMs = hand.monotonicMs(), steps);
  hand.pass(100_000);
  return endedAtMs;
}

Deno.test("a timeout counts only the time in which its thread has run", () => {
  assert.equal(endOf(() => 0), 1_000);
  assert.equal(endOf((timer) => timer === 0 ? 5_000 : 0), 6_000);
});

Deno.test("after a stall at its end, a timeout waits for what has arrived meanwhile", () => {
  assert.equal(endOf((timer) => timer === 3 ? 5_000 : 0), 6_250);
  assert.equal(endOf((timer) => timer === 0 ? 5_000 : 0, 1), 6_250);
});

Deno.test("a thread that is always late still gives up", () => {
  assert.equal(endOf(() => 250), 3_500);
});
