import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { LeaderWatch } from "./leader_watch.ts";

/** How often a different manager is asked while a request waits for 3 s. */
async function questionsIfAnswersTake(tookMs, searchDelayMs = 0) {
  const clock = new HandClock();
  const after = (ms, value) => new Promise((resolve) => clock.schedule(ms, () => resolve(value)));
  let questions = 0;
  const watch = new LeaderWatch({
    clock,
    dialer: { request: () => (questions++, after(tookMs, { status: 421 })) },
    headers: () => ({}),
    slackMs: () => 0,
    searchDelayMs: () => searchDelayMs,
    othersThan: () => ["follower"],
  });
  const request = { address: "leader", signal: new AbortController().signal };
  const answer = watch.during(request, 200, () => after(3_000, "done"));
  for (let step = 0; step < 300; step++) {
    clock.pass(10);
    await Promise.resolve();
  }
  assert.equal(await answer, "done");
  return questions;
}

Deno.test("no manager is asked while the followers would report an election", async () => {
  assert.equal(await questionsIfAnswersTake(10, 3_000), 0);
  assert(await questionsIfAnswersTake(10, 2_000) > 0);
  assert(await questionsIfAnswersTake(10) > 15);
});

Deno.test("a slow manager is asked again as soon as it has answered", async () => {
  assert(await questionsIfAnswersTake(300) >= 6);
});
