import assert from "node:assert/strict";
import fc from "fast-check";
import { pageOf } from "./page.ts";

Deno.test("pages have every object once, ordered by id", () => {
  fc.assert(
    fc.property(
      fc.uniqueArray(fc.string(), { size: "medium" }),
      fc.integer({ min: 1, max: 9 }),
      (ids, limit) => {
        const seen: string[] = [];
        let after: string | undefined;
        do {
          const { items, next } = pageOf(
            ids.map((id) => ({ id })),
            { limit, after },
            ({ id }) => id,
          );
          seen.push(...items);
          after = next ?? undefined;
        } while (after !== undefined);
        assert.deepEqual(seen, ids.toSorted());
      },
    ),
  );
});
