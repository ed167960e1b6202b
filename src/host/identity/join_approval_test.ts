import assert from "node:assert/strict";
import { encodeUtf8 } from "../../base/mod.ts";
import { JoinKey } from "./join_approval.ts";

Deno.test("a waiting host keeps its key, but a copy of its disk in another machine makes its own", () => {
  const disk = new Map();
  const files = {
    read: (name) => disk.get(name) ?? null,
    write: disk.set.bind(disk),
    remove: disk.delete.bind(disk),
  };
  const keyOf = (...owner) => new JoinKey(files, owner);
  const first = keyOf("token", "serial 1");
  assert.equal(disk.size, 0);
  first.keep();
  assert.deepEqual([keyOf("token", "serial 1").key, keyOf("token", "serial 1").isKept], [
    first.key,
    true,
  ]);
  for (const other of [keyOf("token", "serial 2"), keyOf("next token", "serial 1")]) {
    assert.notEqual(other.key.privateKey, first.key.privateKey);
    assert.equal(other.isKept, false);
  }
  disk.set("waiting.json", encodeUtf8("{"));
  assert.equal(keyOf("token", "serial 1").isKept, false);
});
