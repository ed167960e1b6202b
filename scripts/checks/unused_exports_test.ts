import assert from "node:assert/strict";
import { checkUnusedExports } from "./unused_exports.ts";

function check(texts: Record<string, string>, kept: Record<string, string> = {}): string[] {
  return checkUnusedExports(Object.entries(texts).map(([path, text]) => ({ path, text })), kept);
}

const GROW = { "src/a/tree.ts": "export function grow() {}" };

Deno.test("an export is not used by a comment, an import, or a file that passes it on", () => {
  const files = {
    ...GROW,
    "src/a/mod.ts": '/**\n * grow();\n */\nexport {\n  grow,\n} from "./tree.ts";',
    "src/b/bush.ts": 'import { grow } from "../a/mod.ts";\n// grow();\nthis.#grow();',
  };
  assert.deepEqual(check(files), ["src/a/tree.ts: nothing uses grow. Remove it"]);
});

Deno.test("the product and the lab count as callers, and tests do not", () => {
  for (const path of ["src/b/bush.ts", "tests/lab/hosts.ts"]) {
    assert.deepEqual(check({ ...GROW, [path]: "grow();" }), []);
  }
  assert.deepEqual(check({ ...GROW, "main.ts": 'import { grow as g } from "./a.ts";' }), []);
  assert.match(check({ ...GROW, "src/a/tree_test.ts": "grow();" }).join(), /only tests use grow/);
});

Deno.test("a public method needs a caller, too", () => {
  const tree = "export class Tree {\n  grow() {}\n  async fall() {}\n}";
  assert.deepEqual(check({ "src/a/tree.ts": tree, "main.ts": "new Tree().grow();" }), [
    "src/a/tree.ts: nothing uses fall. Remove it",
  ]);
});

Deno.test("an exception lasts only as long as it is needed", () => {
  const kept = { grow: "a reason" };
  assert.deepEqual(check(GROW, kept), []);
  assert.match(check({ ...GROW, "main.ts": "grow();" }, kept).join(), /remove it from the list/);
});
