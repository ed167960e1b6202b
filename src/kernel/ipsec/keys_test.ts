import assert from "node:assert/strict";
import { SecretBytes } from "../../base/mod.ts";
import { bootKeyPair, type LiveEpochs } from "../../lib/esp/mod.ts";
import { NO_KEYS } from "./key_ring.ts";
import { SaKeys } from "./keys.ts";
import { NO_SLOTS, updateSlots } from "./slots/desired_slots.ts";
import { HOST, networkOf } from "./testing/ipsec.ts";

const pairOf = (byte: number) => bootKeyPair(new SecretBytes(new Uint8Array(32).fill(byte)));

function setUp() {
  const told: (readonly number[])[] = [];
  const compact = (live: LiveEpochs) => void told.push(...live.values());
  const ring = { ...NO_KEYS, pair: pairOf(1), compact };
  const keys = new SaKeys(ring);
  const round = (epochs: readonly number[], committed = ring.pair) => {
    const host = { ...HOST, bootPublicKey: committed.publicKey };
    keys.refresh();
    keys.compact(updateSlots(NO_SLOTS, { ...networkOf(epochs, []), host }).slots);
  };
  return { told, ring, round };
}

Deno.test("the journal hears of each epoch that retires, also between two live ones", () => {
  const { told, round } = setUp();
  for (const live of [[1], [2, 1], [3, 2, 1], [3, 1], [3, 1], [3]]) round(live);
  assert.deepEqual(told, [[3, 1], [3]]);
});

Deno.test("after a restore, the new journal hears only of the restored epochs", () => {
  const { told, ring, round } = setUp();
  round([8]);
  const before = ring.pair;
  ring.pair = pairOf(2);
  round([9], before);
  round([3]);
  assert.deepEqual(told, [[8], [3]]);
});
