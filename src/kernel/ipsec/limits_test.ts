import assert from "node:assert/strict";
import type { Lifetimes } from "../../lib/netlink/mod.ts";
import { HARD_LIMITS, SOFT_LIMITS, UNWORN, wearOf } from "./limits.ts";

const { softPackets, softBytes, hardPackets, hardBytes } = HARD_LIMITS;

function wear({ packets = 0n, bytes = 0n, outbound = 0n }, limits: object = HARD_LIMITS) {
  return wearOf({
    use: { packets, bytes, addedSeconds: 0n, usedSeconds: null },
    replay: { outbound, inbound: 0n, windowPackets: 1024 },
    lifetimes: { hardPackets: null, ...limits } as Lifetimes,
  });
}

Deno.test("limits: packets and bursts of ordinary segments end before a nonce repeats", () => {
  assert(hardPackets < 2n ** 32n - 1n);
  assert(hardPackets + hardBytes / 512n < 2n ** 33n - 1n);
});

Deno.test("limits: each counter alone wears an SA", () => {
  const below = { packets: softPackets - 1n, bytes: softBytes - 1n, outbound: softPackets - 1n };
  assert.deepEqual(wear(below, SOFT_LIMITS), UNWORN);
  for (const [name, value] of Object.entries(below)) {
    assert(wear({ [name]: value + 1n }).nearEnd, name);
  }
  assert(!wear({ outbound: hardPackets - 1n }).pastEnd);
  assert(wear({ outbound: hardPackets }).pastEnd);
});

Deno.test("limits: an SA without hard limits gets some that it has not reached", () => {
  assert.deepEqual(wear({ packets: 5n }, {}), { ...UNWORN, limits: "earlier" });
  const busy = { packets: 2n ** 30n, outbound: 2n ** 32n, bytes: 2n ** 43n };
  const { nearEnd, pastEnd, hardLimits } = wear(busy, {});
  assert(nearEnd && !pastEnd);
  assert.equal(hardLimits.hardPackets, 2n ** 32n + 2n ** 30n);
  assert.equal(hardLimits.hardBytes, 2n ** 43n + 2n ** 40n);
  assert(!wear(busy, hardLimits).pastEnd);
});
