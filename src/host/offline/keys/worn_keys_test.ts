import assert from "node:assert/strict";
import type { Projection, WornKey } from "../../../model/mod.ts";
import { WornKeys } from "./worn_keys.ts";

const encryption = { holders: [{ nodeId: "peer", vtepAddress: "192.0.2.2" }] };
const PROJECTION = {
  networks: [{ id: "n", name: "vault", encryption }],
  transit: { id: "t", encryption },
} as unknown as Projection;
const WORN: WornKey = { networkId: "n", nodeId: "peer", state: "worn" };
const ENDED: WornKey = { networkId: "t", nodeId: "peer", state: "ended", cause: "limit" };

function setUp() {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  return { clock, keys: new WornKeys(clock) };
}

Deno.test("worn keys: a boot key is made only for a closed pair that it opens, and seldom", () => {
  const { clock, keys } = setUp();
  keys.set([WORN]);
  assert(!keys.takeRenewal({}, () => true));
  keys.set([WORN, ENDED]);
  assert(!keys.takeRenewal({}, () => false));
  assert(keys.takeRenewal({}, (peer) => peer === "peer"));
  clock.nowMs = 29_999;
  assert(!keys.takeRenewal({}, () => true));
  clock.nowMs = 30_000;
  assert(keys.takeRenewal({}, () => true));
});

Deno.test("worn keys: a hub makes a boot key for a flush, and for nothing that a spoke can cause", () => {
  const renews = (cause, own) => {
    const { keys } = setUp();
    keys.set([{ ...ENDED, cause }]);
    const sites = { own, hosts: [{ nodeId: "peer", site: "shop7", isSpoke: true }] };
    return keys.takeRenewal({ sites }, () => true);
  };
  const causes = ["flush", "limit", "peer"];
  assert.deepEqual(causes.map((cause) => renews(cause, "cloud")), [true, false, false]);
  assert.deepEqual(causes.map((cause) => renews(cause, "shop7")), [true, true, false]);
});

Deno.test("worn keys: they are faults offline, and when the leader's epoch does not come", () => {
  const { clock, keys } = setUp();
  const faults = [
    { code: "key-worn", subject: "vault", arguments: { peer: "192.0.2.2" } },
    { code: "key-ended", subject: "transit keys", arguments: { peer: "192.0.2.2" } },
  ];
  keys.set([WORN, ENDED]);
  assert.deepEqual(keys.faults(PROJECTION, { isOffline: true }), faults);
  assert.deepEqual(keys.faults(PROJECTION, { isOffline: false }), []);
  clock.nowMs = 15_000;
  keys.set([WORN, ENDED]);
  assert.deepEqual(keys.faults(PROJECTION, { isOffline: false }), faults);
  keys.set([]);
  assert.deepEqual(keys.faults(PROJECTION, { isOffline: true }), []);
});
