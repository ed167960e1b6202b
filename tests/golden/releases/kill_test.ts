// needs: slow
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { decodeUtf8 } from "../../../src/base/mod.ts";
import { encodeSnapshot } from "../../../src/manager/state/mod.ts";
import { formatOf, stateIn, unpack } from "./recordings.ts";

/** Size of the head of SQLite's write-ahead log, and of each frame with a page. */
const [WAL_HEAD_BYTES, FRAME_BYTES] = [32, 24 + 4096];

/** Runs a migration in a process of its own. Returns whether it was killed. */
function migrate(store: string, killedAt: number): boolean {
  const script = fileURLToPath(new URL("killed_migration.ts", import.meta.url));
  const args = ["run", "-A", "--no-check", "--quiet", script, store, `${killedAt}`];
  const { success, signal } = new Deno.Command(Deno.execPath(), { args, stderr: "inherit" })
    .outputSync();
  assert.ok(success || signal === "SIGKILL");
  return !success;
}

/** What the next start finds: the format, and the state. */
async function nextStart(store: string): Promise<readonly [unknown, string]> {
  return [formatOf(store), decodeUtf8(encodeSnapshot(await stateIn(store)))];
}

Deno.test("after a kill at any step of its conversion, a store is the old one or the new one", async () => {
  using untouched = unpack("c7976cd");
  const [, expected] = await nextStart(`${untouched.directory}/manager/store`);
  const formats: unknown[] = [];
  for (let step = 1, isKilled = true; isKilled; step++) {
    using recording = unpack("c7976cd");
    const store = `${recording.directory}/manager/store`;
    isKilled = migrate(store, step);
    const [format, state] = await nextStart(store);
    assert.equal(state, expected, `step ${step}`);
    formats.push(format);
  }
  assert.match(formats.join(""), /^2{12,}44$/);

  // The last kill comes after the commit. A kill within the commit leaves only the first of its frames.
  using committed = unpack("c7976cd");
  const wal = (directory: string) => `${directory}/manager/store/log.db-wal`;
  const oldBytes = Deno.statSync(wal(committed.directory)).size;
  assert.ok(migrate(`${committed.directory}/manager/store`, formats.length - 1));
  const frames = Deno.readFileSync(wal(committed.directory));
  assert.ok(
    frames.length > oldBytes + FRAME_BYTES && (oldBytes - WAL_HEAD_BYTES) % FRAME_BYTES === 0,
  );
  for (let length = oldBytes; length < frames.length; length += FRAME_BYTES / 2) {
    using recording = unpack("c7976cd");
    Deno.writeFileSync(wal(recording.directory), frames.subarray(0, length));
    assert.deepEqual(await nextStart(`${recording.directory}/manager/store`), [2, expected]);
  }
});
