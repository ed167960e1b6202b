import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { OWN_LEVEL } from "../../../protocol/mod.ts";
import { KeyMember } from "../testing/members.ts";
import { factsOf, TestPlane } from "../testing/plane.ts";

Deno.test("the last contact outlasts a leader, and costs no write for a heartbeat", async () => {
  const clock = new HandClock();
  await using cluster = await TestPlane.found({
    clock,
    facts: factsOf("first", { featureLevel: OWN_LEVEL }),
  });
  const [awake, box] = [
    await KeyMember.join(cluster, "awake"),
    await KeyMember.join(cluster, "box"),
  ];
  const pass = async (seconds, ...members) => {
    for (let left = seconds; left > 0; left -= 3) {
      clock.pass(3000);
      for (const member of members) await member.report();
      await cluster.plane.leader().read();
    }
  };
  const seenAtMs = () => cluster.plane.leader().peek().liveness(box.id).lastSeenAtMs;
  await pass(6, box, awake);
  const [{ revision }, { commitIndex }] = [cluster.plane.state, cluster.store.status()];
  await pass(24, box, awake);
  const lastMs = clock.nowMs();
  await pass(24, awake);
  assert.deepEqual([cluster.plane.state.revision, cluster.store.status().commitIndex], [
    revision,
    commitIndex + 1,
  ]);
  await cluster.restart();
  await pass(150, awake);
  assert.equal(seenAtMs(), lastMs);
  await pass(60, box, awake);
  await cluster.restart();
  const { timeMs } = cluster.plane.state;
  assert.equal(seenAtMs(), null, "the earlier silence is over");
  await pass(150, awake);
  assert.equal(seenAtMs(), timeMs);
});
