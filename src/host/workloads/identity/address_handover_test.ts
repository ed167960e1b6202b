import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { HandClock } from "../../../base/testing/clock.ts";
import { AddressHandover } from "./address_handover.ts";

const placeOf = (owner, ip, network = { shareLabels: ["traefik"] }) => (
  {
    record: { owner, name: null, workload: { target: { kind: "handover" } } },
    network,
    own: { ip },
  }
);

Deno.test("a different container gets an address only when proxies have stopped using it", async () => {
  const clock = new HandClock();
  const handover = new AddressHandover(clock);
  handover.note([placeOf("shop", "10.0.0.2"), placeOf("db", "10.0.1.2", {})]);
  const started = [];
  for (
    const [owner, ip] of [["admin", "10.0.0.2"], [undefined, "10.0.0.2"], ["shop", "10.0.0.2"], [
      "cache",
      "10.0.1.2",
    ]]
  ) {
    void handover.wait([placeOf(owner, ip)], new AbortController().signal).then(() =>
      started.push(owner)
    );
  }
  clock.pass(2_999);
  await nextTurn();
  assert.deepEqual(started, ["shop", "cache"]);
  clock.pass(1);
  await nextTurn();
  assert.deepEqual(started, ["shop", "cache", "admin", undefined]);
});
