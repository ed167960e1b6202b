import assert from "node:assert/strict";
import { OwnLine } from "./own_line.ts";

function lineWith(leaderId: string) {
  const hosts = ["shop1", "shop2", "cloud1", "cloud2"].map((nodeId, index) => ({
    nodeId,
    index,
    site: nodeId.slice(0, -1),
  }));
  const roundTrips = Object.entries({ shop2: 1, cloud1: 4000, cloud2: 3000 });
  return new OwnLine({
    projection: () => ({ node: { id: "shop1" }, sites: { own: "shop", nearOnly: [], hosts } }),
    relayPaths: () =>
      roundTrips.map(([nodeId, smoothedRoundTripMs]) => ({ nodeId, smoothedRoundTripMs })),
    lastLeader: () => ({ nodeId: leaderId, answers: 1 }),
  });
}

Deno.test("a host is not its own witness, and only a far leader is behind the uplink", () => {
  const lines = ["shop1", "shop2", "unknown", "cloud1"].map(lineWith);
  assert.deepEqual(lines.map((line) => line.leader()?.side), [undefined, "near", "near", "far"]);
  assert.deepEqual(lines.map((line) => line.roundTripMs), [0, 0, 0, 3000]);
});
