import assert from "node:assert/strict";
import { present } from "../../../base/mod.ts";
import { NETWORK, networkOf, peerOf } from "../testing/ipsec.ts";
import { PendingWork } from "./pending_work.ts";

Deno.test("a round looks only at new and changed peers, and at all when one is gone or has moved", async () => {
  const pending = new PendingWork();
  const [two, three, four] = [peerOf(2), peerOf(3), peerOf(4)];
  const isPending = async (...peers: readonly ReturnType<typeof peerOf>[]) => {
    await pending.take(networkOf([1], peers), () => Promise.resolve());
    const slot = present(pending.slots.byNetwork.get(NETWORK), "The slot");
    const found = pending.peersOf(slot)?.map(({ index }) => index) ?? null;
    pending.delete(NETWORK);
    return found;
  };
  assert.deepEqual(await isPending(two, three), [2, 3]);
  assert.deepEqual(await isPending(two, three), null);
  assert.deepEqual(await isPending(two, three, four), [4]);
  assert.deepEqual(await isPending(two, peerOf(3, { receives: [] }), four), [3]);
  assert.deepEqual(await isPending(two, four), [2, 4]);
  assert.deepEqual(await isPending(two, peerOf(4, { vtepAddress: "192.0.2.99" })), [2, 4]);
  const sharing = peerOf(5, { vtepAddress: "192.0.2.2" });
  assert.deepEqual(await isPending(two, sharing), [2, 5]);
  assert.deepEqual(await isPending(two, sharing), null);
});
