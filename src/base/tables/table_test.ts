import assert from "node:assert/strict";
import { applyJsonEdit, jsonEditOf } from "../json_edit.ts";
import { changesBetween, hunksBetween, withHunks } from "./changes.ts";
import { grouping } from "./grouping.ts";
import { continueTable, itemOf } from "./table.ts";
import { differingKeys, view } from "./view.ts";

/** Versions of a table, each with a few changes or with many, and a context that changes now and then. */
function* versionsOf(seed) {
  let state = seed;
  const below = (limit) => (state = state * 48271 % 2147483647) % limit;
  const items = new Map();
  let [table, weights] = [[], new Map()];
  for (let step = 0; step < 120; step++) {
    for (let left = step % 40 === 0 ? 900 : below(4); left > 0; left--) {
      const id = `${below(700)}`.padStart(3, "0");
      if (below(3) === 0) items.delete(id);
      else items.set(id, { id, host: `h${below(5)}`, tags: ["a", "b", "a"].slice(below(4)) });
    }
    if (below(5) === 0) weights = new Map(weights).set(`h${below(5)}`, below(3));
    const next = [...items.values()].sort((one, other) => one.id < other.id ? -1 : 1);
    yield { before: table, table: table = continueTable(next, table), weights };
  }
}

const BY_HOST = grouping(({ host }) => [host]);
const BY_TAG = grouping(({ tags }) => tags);
const show = ({ id, host }, weights) =>
  Array.from({ length: weights.get(host) ?? 1 }, (_, copy) => ({ id: `${id} ${copy}`, host }));
const copies = view({
  show,
  staleIn: (table, before, now) =>
    differingKeys(before, now).flatMap((one) => BY_HOST.of(table, one)),
});

Deno.test("views and groupings that follow a table equal those that are made from all its items", () => {
  for (let seed = 1; seed <= 5; seed++) {
    for (const { before, table, weights } of versionsOf(seed)) {
      const shown = copies(table, weights);
      assert.equal(
        JSON.stringify(shown),
        JSON.stringify(table.flatMap((one) => show(one, weights))),
      );
      // A reader may lag.
      for (const version of [before, table]) {
        for (const tag of ["a", "b", "c"]) {
          const ids = version.filter(({ tags }) => tags.includes(tag)).map(({ id }) => id);
          assert.equal(BY_TAG.of(version, tag).map(({ id }) => id).join(), ids.join());
        }
      }
      assert.equal(
        BY_HOST.of(shown, "h1").length,
        shown.filter(({ host }) => host === "h1").length,
      );
    }
  }
});

Deno.test("hunks, changes and edits of JSON lead from one version to the next", () => {
  for (const { before, table } of versionsOf(7)) {
    assert.deepEqual(withHunks(before, hunksBetween(before, table)), table);
    const [{ removed, added }, had, has] = [
      changesBetween(before, table),
      new Set(before),
      new Set(table),
    ];
    assert(new Set(removed).symmetricDifference(had.difference(has)).size === 0);
    assert(new Set(added).symmetricDifference(has.difference(had)).size === 0);
    const [one, other] = [{ list: before, gone: 1 }, { list: table, come: { is: null } }];
    assert.deepEqual(applyJsonEdit(one, JSON.parse(JSON.stringify(jsonEditOf(one, other)))), other);
  }
});

Deno.test("what a change leaves alone stays the same object", () => {
  const first = [{ id: "1", host: "a" }, { id: "2", host: "b" }];
  const weights = new Map();
  const [shown, group] = [copies(first, weights), itemOf(BY_HOST.all(first), "a")];
  const renamed = continueTable([first[0], { ...first[1], name: "new" }], first);
  assert.equal(copies(renamed, new Map()), shown);
  assert.equal(itemOf(BY_HOST.all(renamed), "a"), group);
});
