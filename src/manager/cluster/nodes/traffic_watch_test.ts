import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { TrafficWatch } from "./traffic_watch.ts";

const rate = (nodeId: string, bytesPerSecond: number, networkId = "shop") => (
  { networkId, nodeId, bytesPerSecond }
);

function watched(members: readonly string[]) {
  const clock = new HandClock();
  const watch = new TrafficWatch(clock);
  const askAll = () => watch.ask({ nodesOfNetwork: (id) => id === "shop" ? [...members] : [] });
  const ask = () => askAll().items;
  ask();
  return { clock, watch, ask, askAll };
}

Deno.test("traffic: a pair that both ends report counts once, and only while they report", () => {
  const { clock, watch, ask } = watched(["a", "b"]);
  watch.take("b", { peerRates: [rate("a", 110)] });
  watch.take("a", { peerRates: [rate("b", 100)] });
  assert.deepEqual(ask(), [{ networkId: "shop", nodeIds: ["a", "b"], bytesPerSecond: 110 }]);
  clock.pass(10_000);
  assert.deepEqual(ask(), []);
});

Deno.test("traffic: the leader wants and keeps no rates 30 s after the last request", () => {
  const { clock, watch, ask } = watched(["a", "b"]);
  clock.pass(29_999);
  assert(watch.isWatched);
  clock.pass(1);
  assert(!watch.isWatched);
  watch.take("a", { peerRates: [rate("b", 100)] });
  assert.deepEqual(ask(), []);
});

Deno.test("traffic: a host is believed only about peers with which it shares the network", () => {
  const { watch, ask } = watched(["a", "b"]);
  watch.take("a", { peerRates: [rate("a", 1), rate("c", 1), rate("b", 1, "bank")] });
  watch.take("c", { peerRates: [rate("a", 1)] });
  assert.deepEqual(ask(), []);
});

Deno.test("traffic: an answer has the 1,000 busiest pairs", () => {
  const hosts = Array.from({ length: 1500 }, (_, index) => `host${index}`);
  const { watch, ask } = watched(["hub", ...hosts]);
  hosts.forEach((host, index) => watch.take(host, { peerRates: [rate("hub", index + 1)] }));
  const rates = ask().map(({ bytesPerSecond }) => bytesPerSecond);
  assert.deepEqual([rates.length, rates[0], rates.at(-1)], [1000, 1500, 501]);
});

Deno.test("traffic: a plain network counts each byte once, and only the word of its members", () => {
  const { watch, askAll } = watched(["a", "b", "c", "idle"]);
  const take = (nodeId: string, sentBytesPerSecond: number, receivedBytesPerSecond: number) =>
    watch.take(nodeId, {
      plainRates: [{ networkId: "shop", sentBytesPerSecond, receivedBytesPerSecond }],
    });
  const expect = (nodeIds: readonly string[], bytesPerSecond: number) =>
    assert.deepEqual(askAll().plainNetworks, [{ networkId: "shop", nodeIds, bytesPerSecond }]);
  take("c", 10, 300);
  take("stranger", 5000, 5000);
  expect(["c"], 300);
  take("a", 100, 10);
  take("b", 200, 0);
  expect(["a", "b", "c"], 310);
});
