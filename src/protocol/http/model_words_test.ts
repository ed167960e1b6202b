import assert from "node:assert/strict";
import { wordsOfModel } from "./model_words.ts";

Deno.test("a field has the words of its comment in the model", () => {
  const cases: [string, string, RegExp | undefined][] = [
    ["Incarnation", "generation", /^Number of incarnations before this one\.$/],
    ["HostStatus", "incarnation", /^The cluster's incarnation\. [^*\n]* from the leader\.$/],
    ["HostStatus", "clockAheadMs", /^Negative/],
    ["AdvertisedAddresses", "vtepAddress", /^Underlay address/],
    ["Projection.node", "id", /^Its node id\.$/],
    ["Projection", "index", undefined],
    ["Incarnation", "roots", undefined],
    ["NoSuchType", "id", undefined],
  ];
  for (const [type, field, expected] of cases) {
    const words = wordsOfModel(type, field);
    if (expected === undefined) assert.equal(words, undefined, `${type}.${field}`);
    else assert.match(words ?? "", expected);
  }
});
