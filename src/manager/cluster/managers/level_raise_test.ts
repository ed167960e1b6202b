import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { factsOf, reportOf, TestPlane } from "../testing/plane.ts";

/** Resolves when the commands that were begun before are applied. */
async function settled(cluster: TestPlane, name: string): Promise<number> {
  await new Promise((resolve) => setTimeout(resolve, 0));
  await cluster.network(name);
  return cluster.plane.state.level;
}

Deno.test("a new cluster begins at the level of its first manager", async () => {
  await using cluster = await TestPlane.found({
    facts: factsOf("first", { featureLevel: OWN_LEVEL }),
  });
  await cluster.restart();
  assert.equal(cluster.plane.state.level, OWN_LEVEL);
  await cluster.recover();
  assert.equal(cluster.plane.state.level, OWN_LEVEL);
});

Deno.test("the leader raises the level when all managers have just reported it, and tells the nodes", async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({ clock });
  const second = await cluster.member("second", "manager");
  const worker = await cluster.member("worker");
  const first = { id: cluster.founded.nodeId, facts: factsOf("first") };
  const report = ({ id, facts }: typeof first, featureLevel: number) =>
    cluster.plane.leader().report(id, reportOf({ ...facts, featureLevel }));

  await report(second, OWN_LEVEL);
  assert.equal(await settled(cluster, "one-is-old"), 2);
  clock.pass(5_000);
  await report(first, OWN_LEVEL);
  assert.equal(await settled(cluster, "one-is-silent"), 2);
  assert.equal((await report(worker, 2)).level, 2);
  await report(second, OWN_LEVEL);
  assert.equal(await settled(cluster, "all-are-new"), OWN_LEVEL);
  assert.equal((await report(worker, 2)).level, OWN_LEVEL);
});
