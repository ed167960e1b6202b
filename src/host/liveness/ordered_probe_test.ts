import assert from "node:assert/strict";
import { tableOf } from "../../base/mod.ts";
import { HandClock } from "../../base/testing/clock.ts";
import { probeAsOrdered } from "./ordered_probe.ts";

const [HERE, UP, DOWN, STRANGER] = ["here", "up", "down", "stranger"];
const ENDPOINTS = [HERE, UP, DOWN].map((nodeId, at) => ({
  id: `endpoint${at}`,
  nodeId,
  name: null,
  aliases: [],
  mac: `02:00:00:00:00:0${at}`,
  vtepAddress: `192.0.2.${at + 1}`,
}));

/** Obeys an order on a network where only the host `UP` replies, and only after some requests are lost. */
async function obey({ network = {}, order = {}, canSend = true } = {}) {
  const clock = new HandClock();
  const projection = {
    node: { id: HERE },
    networks: [
      { id: "n", name: "shop", endpoints: tableOf(ENDPOINTS), hasEphemeralHosts: true, ...network },
    ],
  };
  let [requests, openPorts, report] = [0, 0, undefined];
  const open = (_, onFrame) => {
    openPorts++;
    const send = (_, { to, from, body }) => {
      assert.equal(from, ENDPOINTS[0].mac);
      if (canSend && to === ENDPOINTS[1].mac && ++requests > 3) onFrame({ kind: "reply", body });
      return canSend;
    };
    return { keep() {}, send, close: () => openPorts-- };
  };
  const asked = {
    networkId: "n",
    endpointId: "endpoint0",
    nodeIds: [UP, DOWN, STRANGER],
    ...order,
  };
  probeAsOrdered({ clock, open }, asked, projection).then((result) => report = result);
  while (report === undefined) {
    await Promise.resolve();
    clock.pass(500);
  }
  assert.equal(openPorts, 0);
  return [report.answered, report.unanswered];
}

Deno.test("a probe survives lost requests, and says nothing about a host that is not on the network", async () => {
  assert.deepEqual(await obey(), [[UP], [DOWN]]);
});

Deno.test("a host that cannot probe calls no other host unanswered", async () => {
  assert.deepEqual(await obey({ canSend: false }), [[], []]);
  assert.deepEqual(await obey({ network: { hasEphemeralHosts: undefined } }), [[], []]);
  assert.deepEqual(await obey({ order: { networkId: "other" } }), [[], []]);
  assert.deepEqual(await obey({ order: { endpointId: "gone" } }), [[], []]);
});
