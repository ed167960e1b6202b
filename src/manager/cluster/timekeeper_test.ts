import assert from "node:assert/strict";
import { present } from "../../base/mod.ts";
import { eventually, HandClock } from "../../base/testing/clock.ts";
import { TestPlanes } from "./testing/managers.ts";
import { reportOf, TestPlane } from "./testing/plane.ts";

const HOUR_MS = 3_600_000;

Deno.test("an idle leader writes the time, and no step of its clock moves the steady time", async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  const { id, facts } = await cluster.member("host2");
  const { steadyMs } = cluster.plane.state.now;
  clock.pass(HOUR_MS);
  for (const stepMs of [0, 9000 * HOUR_MS, -9000 * HOUR_MS]) {
    clock.jump(stepMs);
    await cluster.plane.leader().report(id, reportOf(facts));
    await eventually(() => cluster.plane.state.timeMs === clock.nowMs());
    await cluster.restart();
    assert.equal(cluster.plane.steadyMs(), steadyMs + HOUR_MS);
  }
});

Deno.test("a leader hands over only when most managers agree on a different time", async () => {
  await using planes = await TestPlanes.found();
  await planes.join("host2");
  await planes.join("host3");
  await planes.voters(3);
  const { id: self, plane } = await planes.leader();
  const others = [...plane.state.nodes.values()].filter(({ id }) => id !== self);
  const report = (place: number, aheadMs: number) => {
    const { id, facts } = present(others[place], "A follower");
    return plane.leader().report(id, reportOf(facts, { nowMs: Date.now() + aheadMs }));
  };
  await report(0, HOUR_MS);
  await report(1, -HOUR_MS);
  const { liveness } = await plane.leader().read();
  assert.deepEqual(others.map(({ id }) => Math.round((liveness(id).clockAheadMs ?? 0) / HOUR_MS)), [
    1,
    -1,
  ]);
  await plane.leader().read();
  const sinceMs = performance.now();
  while (plane.leads && performance.now() - sinceMs < 30_000) {
    // The last reports may find that it no longer leads.
    await Promise.allSettled([report(0, HOUR_MS), report(1, HOUR_MS)]);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  await eventually(() => !plane.leads);
  assert(performance.now() - sinceMs > 3_000, "each manager has had time for a second report");
});

/** Lets a manager report once a minute, and returns the minutes in which it has written. */
async function minutesWithWrites(cluster: TestPlane, clock: HandClock, minutes: number) {
  const { id, facts } = present(
    cluster.plane.state.nodes.get(cluster.founded.nodeId),
    "The manager",
  );
  const found: number[] = [];
  for (let minute = 1; minute <= minutes; minute++) {
    clock.pass(60_000);
    await cluster.plane.leader().report(id, reportOf(facts));
    await cluster.plane.leader().read();
    await new Promise((resolve) => setTimeout(resolve, 0));
    await cluster.plane.leader().read();
    if (cluster.plane.state.timeMs === clock.nowMs()) found.push(minute);
  }
  return found;
}

Deno.test("a lone manager writes the time a minute after its start, and then every ten", async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  assert.deepEqual(await minutesWithWrites(cluster, clock, 25), [1, 11, 21]);
  await cluster.restart();
  assert.deepEqual(await minutesWithWrites(cluster, clock, 5), [1]);
});

Deno.test("a lone manager writes the time within a minute after an operator's rights end", async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  const id = cluster.plane.newId();
  const operator = { id, name: "ada", role: "viewer", lifetimeMs: 230_000 } as const;
  await cluster.plane.leader().operators.create(cluster.origin(), operator);
  assert.deepEqual(await minutesWithWrites(cluster, clock, 15), [1, 4, 14]);
});
