import assert from "node:assert/strict";
import fc from "fast-check";
import { concatBytes, inParts } from "./mod.ts";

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
