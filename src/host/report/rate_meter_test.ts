// needs: root
import assert from "node:assert/strict";
import { eventually } from "../../base/testing/clock.ts";
import { Sleeper } from "../machine/testing/namespaces.ts";
import { JoinableManager } from "../testing/cluster.ts";
import { RateMeter } from "./rate_meter.ts";

function reading(atMs: number, counts: readonly number[]) {
  const peers = counts.map((bytes, index) => (
    { networkId: "shop", nodeId: `host${index}`, sentBytes: bytes, receivedBytes: bytes }
  ));
  return { atMs, peers };
}

Deno.test("a rate is the growth between two readings; idle, reset and new counts give none", () => {
  const meter = new RateMeter();
  assert.deepEqual(meter.take(reading(1000, [500, 500, 500])), []);
  const second = reading(5000, [700, 500, 20, 9000]);
  const rates = [{ networkId: "shop", nodeId: "host0", bytesPerSecond: 100 }];
  assert.deepEqual(meter.take(second), rates);
  assert.deepEqual(meter.take(second), rates);
});

Deno.test("a host with 1,000 peers reports the 16 busiest", () => {
  const meter = new RateMeter();
  meter.take(reading(0, Array(1000).fill(0)));
  const rates = meter.take(reading(1000, [...Array(1000).keys()]));
  assert.deepEqual([rates.length, rates[0]?.nodeId], [16, "host999"]);
});

Deno.test("a host measures rates only after a client has asked the leader for them", async () => {
  await using manager = await JoinableManager.start();
  const [one, two] = [await manager.join("one"), await manager.join("two")];
  const { id: networkId } = await manager.cluster.network("shop");
  let readings = 0;
  one.peerCounts = () => ({
    atMs: ++readings * 1000,
    peers: [{ networkId, nodeId: two.record.nodeId, sentBytes: readings * 70, receivedBytes: 0 }],
  });
  await Promise.all([one.agent.ready, two.agent.ready]);
  await using web = await Sleeper.start();
  await using db = await Sleeper.start();
  await one.attach({ pid: web.pid, networks: [{ network: "shop" }] });
  await two.attach({ pid: db.pid, networks: [{ network: "shop" }] });
  assert.equal(readings, 0);
  const { traffic } = await manager.plane.leader().read();
  await eventually(() => {
    // Makes it report at once.
    one.agent.factsChanged();
    return traffic().items.length > 0;
  });
  const nodeIds = [one.record.nodeId, two.record.nodeId].sort();
  assert.deepEqual(traffic().items, [{ networkId, nodeIds, bytesPerSecond: 70 }]);
});
