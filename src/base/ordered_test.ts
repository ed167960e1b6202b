import assert from "node:assert/strict";
import fc from "fast-check";
import { mergeOrdered, withoutShared } from "./ordered.ts";

const idOf = ({ id }) => id;
const ITEMS = [..."abcdefghij"].flatMap((id) => [{ id }, { id }]);
const list = fc.subarray(ITEMS).map((some) =>
  some.filter((one, at) => one.id !== some[at - 1]?.id)
);

Deno.test("two ordered lists merge into one", () => {
  fc.assert(fc.property(list, list, (many, few) => {
    assert.deepEqual(mergeOrdered(many, few, idOf).map(idOf), [...many, ...few].map(idOf).sort());
  }));
});

Deno.test("an item is shared only if the other list has the same object", () => {
  fc.assert(fc.property(list, list, (items, others) => {
    assert.deepEqual(
      withoutShared(items, others, idOf),
      items.filter((one) => !others.includes(one)),
    );
  }));
});
