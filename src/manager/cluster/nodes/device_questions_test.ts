import assert from "node:assert/strict";
import { Level } from "../../../protocol/mod.ts";
import { commit, factsOf, reportOf, TestPlane, testRandom } from "../testing/plane.ts";
import { askDeviceHost } from "./device_questions.ts";

const ask = (report, { featureLevel = Level.unattended, isReachable = true } = {}) =>
  askDeviceHost(
    { random: testRandom, isReachable: () => isReachable, questions: { askOne: () => report } },
    { id: "hub", facts: { featureLevel } },
    { ask: "confirm" },
    1,
  );

Deno.test("a device host that does not answer has confirmed nothing", async () => {
  assert.equal((await ask({})).problem, undefined);
  assert.match((await ask(null)).problem, /timed out/);
  assert.match((await ask({}, { isReachable: false })).problem, /not connected/);
  assert.match((await ask({}, { featureLevel: Level.fleets })).problem, /older than 0.7.0/);
});

Deno.test("a downgraded host that reports the gateway's endpoint as gone deletes only its workloads", async () => {
  const facts = factsOf("hub", { featureLevel: Level.unattended });
  await using cluster = await TestPlane.found({ facts });
  const [{ id: networkId }, { nodeId }] = [await cluster.network("pos"), cluster.founded];
  const leader = cluster.plane.leader();
  await commit(cluster.plane, cluster.manager, {
    kind: "devices.enable",
    body: { networkId, nodeId, publicHost: "vpn.example.com", keys: leader.newWireGuardKeys() },
  });
  await cluster.endpoint(networkId, nodeId, "web");
  await leader.report(nodeId, reportOf(facts, { gone: [...cluster.plane.state.endpoints.keys()] }));
  assert.deepEqual([...cluster.plane.state.endpoints.values()].map(({ name }) => name), [
    "agent-devices",
  ]);
});
