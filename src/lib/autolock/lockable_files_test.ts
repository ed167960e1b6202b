import assert from "node:assert/strict";
import { type Bytes, decodeUtf8, encodeUtf8 } from "../../base/mod.ts";
import { systemRandom as random } from "../sys/mod.ts";
import { AUTOLOCK_FILE, LockableFiles, newUnlockKey, type PlainFiles } from "./mod.ts";

const [IDENTITY, DATA] = ["tls/identity.pem", "store/data.key"];
const [FIRST, SECOND] = [newUnlockKey(random), newUnlockKey(random)];
const DATA_KEY = random.bytes(32);

/** A disk whose process is killed after a number of changes. */
class Disk implements PlainFiles {
  readonly files = new Map<string, Bytes>([[IDENTITY, encodeUtf8("old")], [DATA, DATA_KEY]]);
  changesLeft = Infinity;
  read = (name: string) => this.files.get(name) ?? null;
  write = (name: string, bytes: Uint8Array) =>
    void this.#changing().set(name, new Uint8Array(bytes));
  remove = (name: string) => void this.#changing().delete(name);
  wipe = this.remove;

  #changing() {
    if (this.changesLeft-- <= 0) throw new Error("killed");
    return this.files;
  }
}

function locked(): Disk {
  const disk = new Disk();
  new LockableFiles(disk, random).follow({ lockKey: FIRST.lockKey, revision: 5 });
  return disk;
}

Deno.test("a kill at any step of autolock loses no key, and leaves none beside a locked file", () => {
  for (let changes = 0, isDone = false; !isDone; changes++) {
    const disk = new Disk();
    const files = new LockableFiles(disk, random);
    disk.changesLeft = changes;
    try {
      files.follow({ lockKey: FIRST.lockKey, revision: 1 });
      files.write(IDENTITY, encodeUtf8("new"));
      files.follow({ lockKey: SECOND.lockKey, revision: 2 });
      isDone = files.follow({ lockKey: null, revision: 3 });
    } catch (error) {
      assert.match(String(error), /killed/);
    }
    disk.changesLeft = Infinity;
    const next = new LockableFiles(disk, random);
    if (next.neededKeyId !== null) {
      assert.deepEqual([...disk.files.keys()], [AUTOLOCK_FILE]);
      next.unlock((next.revision === 1 ? FIRST : SECOND).text);
    }
    assert.match(
      decodeUtf8(next.read(IDENTITY) ?? new Uint8Array()),
      next.revision > 1 ? /new/ : /old|new/,
    );
    assert.deepEqual(next.read(DATA)?.slice(32 * Math.min(next.revision, 2)), DATA_KEY);
    for (const name of [IDENTITY, DATA]) assert.deepEqual(next.read(name), files.read(name));
  }
});

Deno.test("a manager that begins with an earlier state stays locked", () => {
  const disk = locked();
  const files = new LockableFiles(disk, random);
  files.unlock(FIRST.text);
  files.follow({ lockKey: null, revision: 4 });
  assert.deepEqual([...disk.files.keys()], [AUTOLOCK_FILE]);
});

Deno.test("a wrong key, a typing error and a damaged file are told apart", () => {
  const disk = locked();
  const files = new LockableFiles(disk, random);
  assert.throws(() => files.unlock(SECOND.text), new RegExp(`ends with ${FIRST.text.slice(-8)}`));
  const mistyped = FIRST.text.replace(/(?<=^.{20})./, (one) => one === "a" ? "b" : "a");
  for (const text of ["", mistyped]) {
    assert.throws(() => files.unlock(text), /Invalid unlock key/);
  }
  const text = decodeUtf8(disk.read(AUTOLOCK_FILE) ?? new Uint8Array());
  for (const broken of [text.slice(0, 70), text.replace(/.{4}(?=.{30}"\})/, "")]) {
    disk.write(AUTOLOCK_FILE, encodeUtf8(broken));
    assert.throws(() => files.unlock(FIRST.text), /is damaged/);
  }
  assert.notEqual(files.neededKeyId, null);
});

Deno.test("the kept projection is sealed while the disk is locked, and outlasts each change", () => {
  const [disk, name] = [new Disk(), "projection.json"];
  const files = new LockableFiles(disk, random);
  const isReadable = () =>
    [...disk.files.values()].some((one) => /hush/.test(new TextDecoder().decode(one)));
  const afterRestart = (key: string) => {
    const next = new LockableFiles(disk, random);
    next.unlock(key);
    return decodeUtf8(next.read(name) ?? new Uint8Array());
  };
  files.write(name, encodeUtf8("hush 1"));
  files.follow({ lockKey: FIRST.lockKey, revision: 1 });
  assert.deepEqual([isReadable(), afterRestart(FIRST.text)], [false, "hush 1"]);
  files.write(name, encodeUtf8("hush 2"));
  files.follow({ lockKey: SECOND.lockKey, revision: 2 });
  assert.deepEqual([isReadable(), afterRestart(SECOND.text)], [false, "hush 2"]);
  files.follow({ lockKey: null, revision: 3 });
  assert.deepEqual([isReadable(), afterRestart("")], [true, "hush 2"]);
  files.follow({ lockKey: FIRST.lockKey, revision: 4 });
  files.remove(name);
  assert.deepEqual([[...disk.files.keys()], afterRestart(FIRST.text)], [[AUTOLOCK_FILE], ""]);
});
