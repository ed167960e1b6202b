import assert from "node:assert/strict";
import { isThere, removeIfEmpty, removeStore, removeUnlessMounted } from "./paths.ts";

function withLink(test) {
  const root = Deno.makeTempDirSync();
  try {
    Deno.mkdirSync(`${root}/target`);
    Deno.symlinkSync("target", `${root}/link`);
    test(`${root}/link`, `${root}/target`);
  } finally {
    Deno.removeSync(root, { recursive: true });
  }
}

for (const remove of [removeIfEmpty, removeUnlessMounted]) {
  Deno.test(`${remove.name} keeps a symbolic link and its target`, () =>
    withLink((link, target) => {
      remove(link);
      assert(isThere(link));
      remove(target);
      assert(!isThere(target));
    }));
}

Deno.test("removing a linked store deletes its secrets, and no other files", () =>
  withLink((link, target) => {
    for (const name of ["data.key", "log.db", "notes"]) {
      Deno.writeTextFileSync(`${link}/${name}`, "");
    }
    removeStore(link);
    assert.deepEqual([...Deno.readDirSync(target)].map(({ name }) => name), ["notes"]);
    assert(!isThere(link));
  }));
