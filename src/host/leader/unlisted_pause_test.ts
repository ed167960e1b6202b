import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { UnlistedPause } from "./unlisted_pause.ts";

const random = { below: (limit) => Math.floor(limit / 2) };
const { signal } = new AbortController();

Deno.test("an unlisted host soon calls only about twice a minute", async () => {
  const clock = new HandClock();
  const unlisted = new UnlistedPause(clock, random);
  const calls = [];
  for (let second = 0; second < 300; second++) {
    if (await unlisted.turn(clock.monotonicMs(), signal) === null) {
      calls.push(second);
      unlisted.begin("192.0.2.1:7443");
    }
    clock.pass(1000);
  }
  assert(calls[1] <= 2, `${calls}`);
  const late = calls.filter((second) => second >= 120).length;
  assert(late >= 5 && late <= 9, `${calls}`);
});

Deno.test("a request that waits goes on at once when an operator names another manager", async () => {
  const unlisted = new UnlistedPause(new HandClock(), random);
  unlisted.begin("192.0.2.1:7443");
  const waiting = unlisted.turn(Infinity, signal);
  unlisted.end();
  assert.deepEqual([await waiting, unlisted.isUnlisted], [null, false]);
});
