import assert from "node:assert/strict";
import fc from "fast-check";
import { packInstalled, unpackInstalled } from "./installed.ts";

Deno.test("each holder gets its own report back, and one without a report gets none", () => {
  const report = fc.option(fc.record({ epochs: fc.subarray([1, 2, 3]), upTo: fc.nat(40) }));
  fc.assert(fc.property(fc.array(report, { maxLength: 400, size: "max" }), (byHolder) => {
    const holders = byHolder.map((_, place) => ({ nodeId: `node${place}` }));
    const members = holders.flatMap((one, place) =>
      byHolder[place] ? { ...one, ...byHolder[place] } : []
    );
    assert.deepEqual(unpackInstalled(packInstalled("net", byHolder), holders), {
      networkId: "net",
      members,
    });
  }));
});

Deno.test("holders that report the same take no room, and two reports take a bit for each holder", () => {
  const [old, moved] = [{ epochs: [1], upTo: 7 }, { epochs: [1, 2], upTo: 7 }];
  assert.deepEqual(packInstalled("net", Array(5000).fill(old)), {
    networkId: "net",
    reports: [old],
    choices: "",
  });
  // The bytes 0b00000010 and 0b00000001.
  assert.equal(
    packInstalled("net", [old, moved, old, old, old, old, old, old, moved]).choices,
    "AgE",
  );
});
