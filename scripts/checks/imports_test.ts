import assert from "node:assert/strict";
import { checkImports } from "./imports.ts";

const library = {
  "src/a.ts": "export async function one() {}\nexport interface Two {}\nconst hidden = 1;\n",
  "src/b.ts": "export const [three, four] = [3, 4];\n",
  "src/mod.ts": 'export { one as first, type Two } from "./a.ts";\nexport * from "./b.ts";\n',
};
const check = (text) => [
  ...checkImports(new Map(Object.entries({ ...library, "tests/x_test.ts": text }))),
];

Deno.test("names are found through lists, new names and stars", () => {
  const text = 'import {\n  first as f,\n  four,\n  type Two,\n} from "../src/mod.ts";';
  assert.deepEqual(check(text), []);
});

Deno.test("an import of a file that is gone is a violation", () => {
  const forms = ["import {a} from %;", "import %;", "import * as a from %;", "await import(%)"];
  for (const form of forms) {
    assert.deepEqual(check(form.replace("%", '"./gone.ts"')), [
      "tests/x_test.ts imports tests/gone.ts, which does not exist",
    ]);
  }
});

Deno.test("an import of a name that is gone is a violation", () => {
  assert.deepEqual(check('import { hidden, one } from "../src/mod.ts";'), [
    "tests/x_test.ts imports hidden, which src/mod.ts lacks",
    "tests/x_test.ts imports one, which src/mod.ts lacks",
  ]);
});
