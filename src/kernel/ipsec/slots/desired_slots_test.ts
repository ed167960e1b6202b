import assert from "node:assert/strict";
import { idOf, NETWORK, networkOf, peerOf } from "../testing/ipsec.ts";
import { NO_SLOTS, updateSlots } from "./desired_slots.ts";

Deno.test("only peers whose values have changed are looked at again, whatever objects hold them", () => {
  const desired = (epochs: readonly number[], ...more: number[]) =>
    networkOf([1], [peerOf(2), peerOf(3, { receives: epochs }), ...more.map((one) => peerOf(one))]);
  const { slots } = updateSlots(NO_SLOTS, desired([1]));
  assert.deepEqual(updateSlots(slots, desired([1])).changes, new Map());
  const changes = new Map([[NETWORK, new Set([idOf(3), idOf(4)])]]);
  assert.deepEqual(updateSlots(slots, desired([], 4)).changes, changes);
});

Deno.test("a change of any one field of a peer is noticed", () => {
  const peer = peerOf(2, { receives: [] });
  const { slots } = updateSlots(NO_SLOTS, networkOf([1], [peer]));
  for (const [field, value] of Object.entries(peerOf(3, { state: "left", receives: null }))) {
    const { changes } = updateSlots(slots, networkOf([1], [{ ...peer, [field]: value }]));
    assert.ok(changes.has(NETWORK), field);
  }
});
