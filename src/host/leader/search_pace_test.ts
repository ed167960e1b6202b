import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { SearchPace } from "./search_pace.ts";

Deno.test("few of many waiting requests search, and all go on when a leader answers", async () => {
  const clock = new HandClock();
  const pace = new SearchPace(clock);
  pace.failure = new Error("no leader");
  let tries = 0;
  const turns = Array.from(
    { length: 200 },
    () => pace.turn(Infinity, new AbortController().signal).then(() => tries++),
  );
  clock.pass(100);
  await new Promise((go) => setTimeout(go, 0));
  assert.equal(tries, 13);
  pace.failure = null;
  clock.pass(100);
  await Promise.all(turns);
});
