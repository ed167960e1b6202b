import assert from "node:assert/strict";
import { sourcePaths } from "./source_paths.ts";
import { checkTree } from "./tree.ts";

const real = sourcePaths();
const check = (paths: string[], text = "") =>
  checkTree(paths.map((path) => ({ path, imports: [], text })));
const without = (part: string) => real.filter((path) => !path.includes(part));

Deno.test("the real tree has no idle rule and no crowded folder", () =>
  assert.deepEqual(check(real), []));

const bad: [string, string[], RegExp][] = [
  ["a folder of the table is gone", without("clients/cni/"), /names clients\/cni, and there is no/],
  ["a new entry is not in the table", [...real, "src/host/rules/mod.ts"], /not in the table/],
  ["a pure file is gone", without("ipsec/round.ts"), /no file matches the pure .*round/],
  ["the file that may exit is gone", without("cli/exit.ts"), /privileged .*exit/],
  [
    "a folder is crowded",
    [...real, ...Array.from({ length: 41 }, (_, n) => `src/host/many/file${n}.ts`)],
    /src\/host\/many has 41 files/,
  ],
];

for (const [name, paths, message] of bad) {
  Deno.test(`the tree: ${name}`, () => {
    const [violation, ...others] = check(paths);
    assert.match(violation ?? "nothing was found", message);
    assert.deepEqual(others, []);
  });
}

Deno.test("the tree: the composition has grown", () => {
  assert.match(check(real, "\n".repeat(200)).join(), /^src\/agent has \d+ lines/);
});
