import assert from "node:assert/strict";
import { decodeSa, decodeSaCount, USERSA_INFO_BYTES } from "./sa_message.ts";

Deno.test("the count of an SA is what its whole message says, and an unused SA has none", () => {
  for (const family of [2, 10]) {
    // No two bytes between the selector and the family are equal.
    const payload = new Uint8Array(USERSA_INFO_BYTES).map((_, at) => at >= 56 && at < 212 ? at : 0);
    payload[212] = family;
    const { source, destination, spi, use: { packets } } = decodeSa(payload);
    assert.deepEqual(decodeSaCount(payload), { source, destination, spi, packets });
    assert.equal(decodeSaCount(payload.fill(0, 168, 176)), null);
  }
});
