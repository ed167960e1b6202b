import assert from "node:assert/strict";
import fc from "fast-check";
import { concatBytes, concatInTurns, inParts } from "../mod.ts";

Deno.test("bytes are cut into equal parts, with a pause for each slice and each part", () =>
  fc.assert(
    fc.asyncProperty(
      fc.array(fc.uint8Array()),
      fc.integer({ min: 1, max: 9 }),
      async (slices, partBytes) => {
        let pauses = 0;
        const pause = () => Promise.resolve(void pauses++);
        const parts = await Array.fromAsync(inParts(slices, { partBytes, pause }));
        assert.deepEqual(concatBytes(...parts), concatBytes(...slices));
        assert.equal(parts.findIndex(({ length }) => length !== partBytes), parts.length - 1);
        assert.equal(pauses, slices.length + parts.length - 1);
      },
    ),
  ));

Deno.test("to join megabytes takes several turns, and to join kilobytes takes one", async () => {
  for (const [count, expected] of [[5, 0], [22, 4]] as const) {
    const parts = Array.from({ length: count }, (_, place) => new Uint8Array(100_000).fill(place));
    let pauses = 0;
    const joined = await concatInTurns(parts, () => Promise.resolve(void pauses++));
    assert.equal(joined.toHex(), concatBytes(...parts).toHex());
    assert.equal(pauses, expected);
  }
});
