// needs:
/**
 * The leader's CPU time for adding device 10 and device 1,000: the route, the log, the state, the projection and its
 * confirmation. It leaves out TLS, which would add the same to both. Two clusters take turns, so that both run warm code.
 *
 * Usage: scripts/bench device_adds
 *
 * @module
 */
import assert from "node:assert/strict";
import { createClusterApp } from "../../src/manager/api/cluster_app.ts";
import {
  factsOf,
  keepingLogger,
  reportOf,
  TestPlane,
  testRandom,
} from "../../src/manager/cluster/testing/plane.ts";
import { TestReader } from "../../src/manager/cluster/testing/reader.ts";
import { OWN_LEVEL, StreamFrame } from "../../src/protocol/mod.ts";
import { median } from "./statistics.ts";

const [ROUNDS, ADDS_PER_ROUND] = [9, 100];
const facts = factsOf("hub", { featureLevel: OWN_LEVEL });

/** Stands in for the device host: it acknowledges everything, and decodes no projection. */
async function acknowledge(cluster: TestPlane, stream: TestReader) {
  const [leader, { nodeId }] = [cluster.plane.leader(), cluster.founded];
  for (let frame; (frame = await stream.next()) !== null;) {
    const { kind, header: { digest, orderId } } = frame;
    if (kind === StreamFrame.projection) {
      await leader.report(nodeId, reportOf(facts, { received: digest }));
    }
    if (kind === StreamFrame.devices) leader.answered(nodeId, "devices", { v: 1, orderId });
  }
}

/** Returns a function that adds device number `count`, removes it again, and returns the microseconds of the add. */
async function prepare(cluster: TestPlane, count: number) {
  const app = createClusterApp(cluster.plane, { logger: keepingLogger([]), agentVersion: "0.0.0" });
  const ask = async (method: string, path: string, body?: object) => {
    const request = new Request(`https://hub/v1/networks/pos/${path}`, {
      method,
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    const response = await app.fetch(request, { principal: cluster.manager, address: "" });
    const text = await response.text();
    assert.ok(response.ok && !text.includes("not confirmed"), text);
  };
  const add = (at: number) =>
    ask("POST", "devices", {
      name: `d${at}`,
      group: `g${at % 5}`,
      publicKey: testRandom.bytes(32).toBase64(),
    });
  void acknowledge(cluster, await TestReader.open(cluster, cluster.founded.nodeId));
  await cluster.network("pos");
  await ask("PUT", "device-access", { node: "hub", publicHost: "vpn.example.com" });
  for (let at = 1; at < count; at++) await add(at);
  return async () => {
    const before = process.cpuUsage();
    await add(count);
    const { user, system } = process.cpuUsage(before);
    await ask("DELETE", `devices?name=d${count}`);
    return user + system;
  };
}

await using small = await TestPlane.found({ facts });
await using large = await TestPlane.found({ facts });
const [add10, add1000] = [await prepare(small, 10), await prepare(large, 1000)];
const rounds = [];
for (let round = 0; round < ROUNDS; round++) {
  const sums = [0, 0];
  for (let turn = 0; turn < ADDS_PER_ROUND; turn++) {
    sums[0] += await add10();
    sums[1] += await add1000();
  }
  rounds.push(sums.map((sum) => sum / ADDS_PER_ROUND));
}
const ratio = median(rounds.map(([few, many]) => many / few));
console.log(JSON.stringify({
  device10Us: Math.round(median(rounds.map(([few]) => few))),
  device1000Us: Math.round(median(rounds.map(([, many]) => many))),
  ratio: Number(ratio.toFixed(2)),
}));
