import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { type DashboardSource, Lookout } from "./lookout.ts";
import { crowd } from "./testing/sight.ts";

function scene({ details, ...observation } = crowd(3, 2)) {
  const clock = new HandClock();
  const reads: Record<string, number> = {};
  const counting = <T>(name: string, value: T) => () => {
    reads[name] = (reads[name] ?? 0) + 1;
    return Promise.resolve(value);
  };
  const source: DashboardSource = {
    observe: counting("observe", observation),
    endpoints: counting("endpoints", details.endpoints),
    checks: counting("checks", details.checks),
    traffic: counting("traffic", details.traffic),
    events: counting("events", details.events),
  };
  return { clock, reads, source, lookout: new Lookout(source, clock) };
}

Deno.test("lookout: long lists are read less often, once for all callers, and never without one", async () => {
  const { clock, reads, lookout } = scene(crowd(1000, 4000));
  for (let seconds = 0; seconds < 60; seconds += 2) {
    await Promise.all([lookout.sight(), lookout.sight()]);
    clock.pass(2000);
  }
  assert.equal(clock.timers, 0);
  assert.deepEqual(reads, { observe: 6, endpoints: 3, checks: 8, traffic: 30, events: 30 });
});

Deno.test("lookout: a host that cannot read the cluster asks for no details", async () => {
  const { reads, lookout } = scene({ ...crowd(3, 2), nodes: undefined });
  await lookout.sight();
  assert.deepEqual(reads, { observe: 1 });
});

Deno.test("lookout: an agent that hangs is a failure until it answers, and gets no second request", async () => {
  const { clock, source, lookout } = scene();
  const well = await lookout.sight();
  const answer = Promise.withResolvers<typeof well>();
  let requests = 0;
  source.observe = () => {
    requests++;
    return answer.promise;
  };
  clock.pass(2000);
  const waiting = lookout.sight();
  clock.pass(60_000);
  for (const { failure, nodes } of [await waiting, await lookout.sight()]) {
    assert.deepEqual([failure, nodes, requests], [
      "No response within 15 seconds",
      undefined,
      1,
    ]);
  }
  answer.resolve(well);
  await answer.promise;
  assert.deepEqual(await lookout.sight(), well);
});

Deno.test("lookout: a list that cannot be read is a failure, not an old or empty list", async () => {
  const { clock, source, lookout } = scene();
  await lookout.sight();
  source.checks = () => Promise.reject(new Error("No leader"));
  clock.pass(2000);
  const { failure, details } = await lookout.sight();
  assert.deepEqual([failure, details], ["No leader", undefined]);
});
