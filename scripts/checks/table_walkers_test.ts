import assert from "node:assert/strict";
import { checkTableWalkers } from "./table_walkers.ts";

const check = (text, allowed = {}, path = "src/host/a.ts") =>
  checkTableWalkers([{ path, text }], allowed).join();

Deno.test("a file may walk a table only as often as the list says", () => {
  const once = { "src/host/a.ts": [1, "it is short"] };
  for (
    const text of [
      "walk(endpoints)",
      "tables.map(walk)",
      "changesBetween(null, all)",
      "set.ordered()",
    ]
  ) {
    assert.match(check(text), /a.ts walks a whole table 1 times, .* lists 0/);
    assert.equal(check(text, once), "");
    assert.match(check(`${text}; ${text}`, once), /2 times/);
  }
  assert.match(check("itemOf(endpoints, id)", once), /0 times, .* lists 1/);
  assert.equal(check("walk(all)", {}, "src/host/a_test.ts"), "");
});
