import assert from "node:assert/strict";
import { decodeUtf8, encodeUtf8, jsonDigest } from "../../base/mod.ts";
import { JoinError } from "../../protocol/trust/mod.ts";
import { JoinKey } from "./join_approval.ts";

function memoryFiles() {
  const disk = new Map();
  const files = {
    read: (name) => disk.get(name) ?? null,
    write: disk.set.bind(disk),
    remove: disk.delete.bind(disk),
  };
  return { disk, files };
}

function marksOf(serialNumber, cards = [], virtual = []) {
  return { machineId: "id", serialNumber, cards, allAddresses: [...virtual, ...cards] };
}

Deno.test("a waiting host keeps its key, but a copy of its disk in another machine makes its own", () => {
  const { disk, files } = memoryFiles();
  const keyOf = (token, serial) => new JoinKey(files, token, marksOf(serial));
  const first = keyOf("token", "serial 1");
  assert.equal(disk.size, 0);
  first.noteWaiting();
  assert.deepEqual([keyOf("token", "serial 1").key, keyOf("token", "serial 1").hasWaited], [
    first.key,
    true,
  ]);
  for (const other of [keyOf("token", "serial 2"), keyOf("next token", "serial 1")]) {
    assert.notEqual(other.key.privateKey, first.key.privateKey);
    assert.equal(other.hasWaited, false);
  }
  disk.set("waiting.json", encodeUtf8("{"));
  assert.equal(keyOf("token", "serial 1").hasWaited, false);
});

Deno.test("devices that come and go do not change the key, but different cards do", () => {
  const rows = [
    ["a tunnel", marksOf(""), marksOf("", [], [""]), true],
    ["a late modem", marksOf("", ["a"]), marksOf("", ["a", "modem"]), true],
    ["an unplugged modem", marksOf("", ["a", "modem"]), marksOf("", ["a"]), true],
    ["a late only card", marksOf("serial"), marksOf("serial", ["a"]), true],
    ["a clone", marksOf("", ["a"]), marksOf("", ["b"]), false],
    [
      "a clone with the same modem",
      marksOf("", ["a", "modem"]),
      marksOf("", ["b", "modem"]),
      false,
    ],
    ["an image from a container", marksOf(""), marksOf("", ["a"]), false],
  ];
  for (const [name, before, after, isKept] of rows) {
    const { files } = memoryFiles();
    new JoinKey(files, "token", before).noteWaiting();
    assert.equal(new JoinKey(files, "token", after).hasWaited, isKept, name);
  }
});

Deno.test("a read-only box keeps its key with a new machine id, but its clones make their own", () => {
  const boot = (serial, cards, assignedAddresses = [], isIdTransient = true) => (
    { ...marksOf(serial, cards), machineId: crypto.randomUUID(), isIdTransient, assignedAddresses }
  );
  const rows = [
    ["the same card", boot("", ["a"]), boot("", ["a"], ["derived from the id"]), true],
    ["the same serial number", boot("1", []), boot("1", ["a"]), true],
    ["the same assigned address", boot("", [], ["a"]), boot("", [], ["a"]), true],
    ["another card", boot("1", ["a"]), boot("1", ["b"]), false],
    ["another serial number", boot("1", ["a"]), boot("2", ["a"]), false],
    ["another assigned address", boot("", [], ["a"]), boot("", [], ["b"]), false],
    ["nothing to tell them apart", boot("", []), boot("", []), false],
    ["a saved id that differs", boot("1", ["a"], [], false), boot("1", ["a"], [], false), false],
    ["a builder with a saved id", boot("1", [], [], false), boot("1", ["a"]), false],
  ];
  for (const [name, before, after, isKept] of rows) {
    const { files } = memoryFiles();
    new JoinKey(files, "token", before).noteWaiting();
    assert.equal(new JoinKey(files, "token", after).hasWaited, isKept, name);
    assert.equal(new JoinKey(files, "next token", after).hasWaited, false, name);
  }
});

Deno.test("a key that 0.6.0 has saved is kept", () => {
  const { files } = memoryFiles();
  const marks = marksOf("serial", ["a"], ["00:00"]);
  new JoinKey(files, "token", marks).noteWaiting();
  const { privateKey, csr } = JSON.parse(decodeUtf8(files.read("waiting.json")));
  const owner = jsonDigest(["token", "id", "serial", "00:00", "a"]);
  files.write("waiting.json", encodeUtf8(JSON.stringify({ v: 1, owner, privateKey, csr })));
  assert.equal(new JoinKey(files, "token", marks).key.privateKey, privateKey);
});

function attempt(key, code) {
  key.keep();
  assert.throws(() => key.failWith(new JoinError(code, "failed")), /failed/);
}

Deno.test("a key that may have been admitted survives a reboot and a later refusal", () => {
  for (const interrupt of [(key) => key.keep(), (key) => attempt(key, "no-answer")]) {
    const { files } = memoryFiles();
    const boot = () => new JoinKey(files, "token", marksOf("1"));
    const first = boot();
    interrupt(first);
    attempt(boot(), "refused");
    assert.deepEqual([boot().key, boot().hasWaited], [first.key, false]);
  }
});

Deno.test("a refused first attempt leaves the disk as it was", () => {
  const { disk, files } = memoryFiles();
  const keyOf = (token) => new JoinKey(files, token, marksOf("1"));
  attempt(keyOf("wrong"), "refused");
  assert.equal(disk.size, 0);
  keyOf("right").noteWaiting();
  attempt(keyOf("wrong"), "refused");
  assert.ok(keyOf("right").hasWaited);
});
