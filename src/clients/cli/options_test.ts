import assert from "node:assert/strict";
import { integer } from "./options.ts";

Deno.test("a whole number outside its range is refused with the range", () => {
  const { read } = integer("N", 1, 1_000);
  assert.deepEqual([read("1"), read("1000")], [1, 1_000]);
  for (const text of ["0", "1001", "1e3", ""]) assert.throws(() => read(text), /from 1 to 1000$/);
  assert.throws(() => integer("N", 1).read("0"), /of at least 1$/);
});
