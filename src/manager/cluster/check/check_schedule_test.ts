import assert from "node:assert/strict";
import type { Id } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import type { DirectionVerdict } from "../../../model/mod.ts";
import { TestPlane } from "../testing/plane.ts";
import { CheckSchedule } from "./check_schedule.ts";
import { Coverage } from "./coverage.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };
const THREE_TURNS = Array(3).fill("turn host1 host2");

/** Some hosts, a network, and what the schedule has begun. */
async function setUp(count: number) {
  const clock = new HandClock();
  const cluster = await TestPlane.found();
  const members: Id[] = [];
  for (let number = 1; number <= count; number++) {
    members.push((await cluster.member(`host${number}`)).id);
  }
  const { id } = await cluster.network("shop");
  const busy = new Set<Id>();
  const faults: Pick<DirectionVerdict, "from" | "to">[] = [];
  const started: string[] = [];
  const schedule = new CheckSchedule({
    clock,
    state: () => cluster.plane.state,
    isConnected: () => true,
    pathsOf: () => [],
    isUpToDate: (nodeId) => !busy.has(nodeId),
    checks: {
      isBusy: () => false,
      prune: () => {},
      faults: { of: () => faults, doubtsOf: () => [], takeSuspects: () => [] },
      coverage: new Coverage(clock),
      start: (_, cause, nodeIds, { pairs }) => {
        const names = [...new Set([...nodeIds, ...pairs.flat()])].map((one) =>
          `host${members.indexOf(one) + 1}`
        ).sort();
        started.push(`${cause} ${names.join(" ")}`);
      },
    },
  });
  const during = (ms: number) => {
    schedule.begin();
    clock.pass(ms);
    return started.splice(0);
  };
  schedule.begin();
  const join = async (...nodeIds: (Id | undefined)[]) => {
    for (const nodeId of nodeIds) await cluster.endpoint(id, nodeId ?? assert.fail());
  };
  return { cluster, schedule, members, busy, faults, during, join };
}

Deno.test(
  "pairs are checked when they first share a network, and are ready",
  sanitized,
  async () => {
    const { cluster, schedule, members: [one, two, three], busy, during, join } = await setUp(3);
    await using _ = cluster;
    await join(one, two);
    assert.deepEqual(during(1_000), []);
    assert.deepEqual(during(1_000), ["new-pair host1 host2"]);
    assert.deepEqual(during(5_000), []);
    await join(three);
    busy.add(three ?? "");
    assert.deepEqual(during(5_000), []);
    busy.clear();
    assert.deepEqual(during(2_000), ["new-pair host3"]);
    schedule.close();
  },
);

Deno.test(
  "a host on which something changes all the time is checked twice a minute",
  sanitized,
  async () => {
    const { cluster, schedule, members: [one, two], during, join } = await setUp(2);
    await using _ = cluster;
    await join(one, two);
    during(5_000);
    const found: string[] = [];
    for (let second = 0; second < 60; second++) {
      schedule.changed(one ?? "");
      found.push(...during(1_000));
    }
    assert.deepEqual(found.toSorted(), ["changed host1", "changed host1", ...THREE_TURNS]);
    schedule.close();
  },
);

Deno.test(
  "faults are checked again soon, everything else every 20 seconds",
  sanitized,
  async () => {
    const { cluster, schedule, members: [one, two], faults, during, join } = await setUp(2);
    await using _ = cluster;
    await join(one, two);
    during(30_000);
    assert.deepEqual(during(60_000), THREE_TURNS);
    faults.push({ from: two ?? "", to: one ?? "" });
    assert.deepEqual(during(20_000), ["fault host1 host2", "fault host1 host2"]);
    schedule.close();
  },
);

Deno.test("a turn waits up to two minutes for a host that is behind, and a fault does not", async () => {
  const { cluster, schedule, members: [one, two], busy, faults, during, join } = await setUp(2);
  await using _ = cluster;
  await join(one, two);
  assert.deepEqual(during(5_000), ["new-pair host1 host2"]);
  busy.add(two);
  assert.deepEqual(during(130_000), []);
  assert.deepEqual(during(10_000), ["turn host1 host2"]);
  assert.deepEqual(during(30_000), []);
  busy.clear();
  assert.deepEqual(during(1_000), ["turn host1 host2"]);
  busy.add(two);
  assert.deepEqual(during(5_000), []);
  faults.push({ from: one, to: two });
  assert.deepEqual(during(10_000), ["fault host1 host2"]);
  schedule.close();
});

Deno.test("a new pair waits for its hosts, however long a turn has waited before it", async () => {
  const { cluster, schedule, members: [one, two, three], busy, during, join } = await setUp(3);
  await using _ = cluster;
  await join(one, two);
  during(5_000);
  busy.add(two);
  assert.deepEqual(during(60_000), []);
  await join(three);
  assert.deepEqual(during(25_000), []);
  busy.clear();
  assert.deepEqual(during(1_000), []);
  assert.deepEqual(during(1_000), ["new-pair host1 host2 host3"]);
  schedule.close();
});
