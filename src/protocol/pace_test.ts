import assert from "node:assert/strict";
import { Level } from "./levels.ts";
import { namedTimeMs, paceOf, QUICK_PACE, streamTimes, watchesElections } from "./pace.ts";

const worker = { role: "worker", labels: {}, facts: { featureLevel: Level.scale } } as const;
const metered = { ...worker, labels: { "agent.link": "metered" } };
const clusterOf = (members: number, level: number = Level.scale) => ({ members, level });

Deno.test("a small cluster has the times of the releases before", () => {
  assert.deepEqual(paceOf(worker, clusterOf(150)), {
    reportMs: 3_000,
    heartbeatMs: 2_000,
    silenceMs: 10_000,
    patienceMs: 30_000,
  });
  assert.deepEqual(streamTimes(2_000), { probeAfterMs: 3_000, deadAfterMs: 7_000 });
});

Deno.test("the time between reports grows with the cluster, up to a limit", () => {
  const times = [200, 1_000, 5_000, 50_000].map((n) => paceOf(worker, clusterOf(n)).reportMs);
  assert.deepEqual(times, [4_500, 28_500, 40_000, 40_000]);
  assert.equal(paceOf(metered, clusterOf(2)).reportMs, 40_000);
});

Deno.test("managers, older hosts, and clusters with an older manager keep the quick pace", () => {
  assert.equal(paceOf({ ...metered, role: "manager" }, clusterOf(5_000)), QUICK_PACE);
  assert.equal(paceOf({ ...metered, facts: { featureLevel: 6 } }, clusterOf(5_000)), QUICK_PACE);
  assert.equal(paceOf(metered, clusterOf(5_000, 6)), QUICK_PACE);
});

Deno.test("only unmetered hosts poll followers, and only those of three or more current managers", () => {
  const cluster = { level: Level.unattended, managers: 3 };
  assert(watchesElections(worker, cluster));
  assert(!watchesElections(metered, cluster));
  assert(!watchesElections(worker, { ...cluster, managers: 2 }));
  assert(!watchesElections(worker, { ...cluster, level: Level.fleets }));
});

Deno.test("no leader can make a host hurry, or wait without end", () => {
  const times = [undefined, "soon", -1, 20_000, 1e15].map((named) => namedTimeMs(named, 3_000));
  assert.deepEqual(times, [3_000, 3_000, 3_000, 20_000, 40_000]);
});
