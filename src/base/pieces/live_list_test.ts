import assert from "node:assert/strict";
import fc from "fast-check";
import { LiveList } from "./live_list.ts";
import { cutList } from "./piece.ts";

/** One in three ends a piece. */
const idOf = (number) => `${number}`.padStart(12, "0") + (number % 3 === 0 ? "a" : "x");

function listOf(items, onShow = () => {}) {
  return new LiveList({
    ofGroup: (group) => [...items.values()].filter((one) => one.group === group),
    idOf: ({ id }) => id,
    show: (item) => (onShow(), item),
    rankOf: ({ rank }) => rank,
  }, items.values().map(({ group }) => group));
}

Deno.test("after any changes, a live list has the pieces of a list that is cut at once", () => {
  const change = fc.record({
    number: fc.nat(20),
    group: fc.constantFrom("a", "b", "c", null, null),
    rank: fc.nat(99),
  });
  fc.assert(
    fc.property(fc.array(fc.array(change), { minLength: 20 }), (batches) => {
      const items = new Map();
      const list = listOf(items);
      for (const batch of batches) {
        for (const { number, group, rank } of batch) {
          for (const one of [items.get(number)?.group, group]) if (one) list.touch(one);
          if (group === null) items.delete(number);
          else items.set(number, { id: idOf(number), group, rank });
        }
        const all = [...items.values()].sort((one, other) => one.id < other.id ? -1 : 1);
        assert.deepEqual(list.pieces, cutList(all, ({ id }) => id));
        assert.deepEqual(list.sources, all);
        assert.equal(list.highestRank, Math.max(0, ...all.map(({ rank }) => rank)));
      }
    }),
    { seed: 1 },
  );
});

Deno.test("a change in a long list makes one piece", () => {
  const item = (number) => ({ id: idOf(number), group: `${number % 10}`, rank: 0 });
  const items = new Map(Array.from({ length: 900 }, (_, number) => [number, item(number)]));
  let shown = 0;
  const list = listOf(items, () => shown++);
  const before = new Set(list.pieces);
  shown = 0;
  items.set(451, { ...item(451), rank: 1 });
  list.touch("1");
  assert.equal(list.pieces.filter((piece) => !before.has(piece)).length, 1);
  assert.equal(shown, 3);
});
