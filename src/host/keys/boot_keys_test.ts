// needs: root
import assert from "node:assert/strict";
import { decodeUtf8, encodeBase64url, encodeUtf8, SecretBytes } from "../../base/mod.ts";
import { agreeKey, bootKeyPair } from "../../lib/esp/mod.ts";
import type { BootKeys } from "../mod.ts";
import {
  becomeReady,
  FIRST_INCARNATION,
  installation,
  Killed,
  NETWORK,
  projection,
  reasons,
  SECOND_INCARNATION,
  TestRun,
} from "../testing/boot_keys.ts";

function rewrite({ disk }: TestRun, name: string, from: string, to: string): void {
  disk.replace(name, encodeUtf8(decodeUtf8(disk.read(name) ?? new Uint8Array()).replace(from, to)));
}

/** The usable key, or null. */
function usable({ pair }: BootKeys): string | null {
  return pair === null ? null : encodeBase64url(pair.publicKey);
}

Deno.test("a key is given out when the managers have committed it, and have answered this process", () => {
  using run = new TestRun();
  const { keys } = run.start();
  assert.deepEqual(keys.nextReport(), { number: 1001, bootKey: null });
  keys.projected(projection(null));
  const { number, bootKey } = keys.nextReport();
  assert(bootKey !== null);
  assert.deepEqual([bootKey.bootId, bootKey.incarnation], ["boot-1", FIRST_INCARNATION]);
  // The projection arrives before the answer to the report.
  keys.projected(projection(bootKey.publicKey));
  assert.equal(usable(keys), null);
  keys.answered(1001, { seenBefore: 0 });
  assert.equal(usable(keys), null, "that report was made when there was no key yet");
  keys.answered(number, { seenBefore: 1001 });
  assert.equal(usable(keys), bootKey.publicKey);
  keys.projected(projection(encodeBase64url(new Uint8Array(32))));
  assert.equal(usable(keys), null, "the managers have a different one");
});

Deno.test("a restarted agent keeps its key, and uses it only after a manager has answered", () => {
  using run = new TestRun();
  const first = run.ready().keys;
  first.record([installation(1), installation(2)]);
  const { keys } = run.start();
  assert.equal(usable(keys), null);
  const publicKey = usable(first);
  keys.projected(projection(publicKey));
  assert.equal(usable(keys), null, "no manager has answered this process");
  const { number, bootKey } = keys.nextReport();
  assert.equal(bootKey?.publicKey, publicKey);
  keys.answered(number, { seenBefore: number - 1 });
  const seed = new SecretBytes(new Uint8Array(32).fill(7));
  const peer = bootKeyPair(seed).publicKey;
  assert(keys.pair !== null && first.pair !== null);
  assert(agreeKey(keys.pair, peer).equals(agreeKey(first.pair, peer)), "the private half too");
  assert(keys.journal.has(installation(1)) && keys.journal.has(installation(2)));
  assert(!keys.journal.has(installation(3)));
  assert.equal(keys.journal.size, 2);
});

Deno.test("the numbers of reports only grow", () => {
  using run = new TestRun();
  const { keys } = run.start(500);
  keys.projected(projection(null));
  assert.deepEqual([1, 2, 3].map(() => keys.nextReport().number), [501, 502, 503]);
  const again = run.start(2).keys;
  assert.equal(again.nextReport().number, 504);
  // The managers have seen higher numbers: this machine was restored from an earlier snapshot.
  again.answered(504, { seenBefore: 9000 });
  assert.equal(again.nextReport().number, 9001);
  assert.equal(run.start(2).keys.nextReport().number, 9002);
});

Deno.test("an unusable key is replaced by a new one with an empty journal", () => {
  const table: readonly [string, (run: TestRun) => void][] = [
    ["no-key", (run) => run.wipe()],
    ["no-key", (run) => run.disk.remove("boot.key")],
    ["no-key", (run) => run.disk.replace("boot.key", encodeUtf8("{}"))],
    ["journal-missing", (run) => run.disk.remove("journal")],
    ["journal-damaged", (run) => run.disk.replace("journal", encodeUtf8(""))],
    ["journal-damaged", (run) => run.disk.replace("journal", Uint8Array.of(0xff, 0x0a))],
    ["newer-format", (run) => rewrite(run, "boot.key", '"v":1', '"v":2')],
    ["newer-format", (run) => rewrite(run, "journal", "agent-journal 1", "agent-journal 2")],
    ["older-format", (run) => void (run.bootId += ".random")],
    ["rebooted", (run) => void (run.bootId = "boot-2")],
  ];
  for (const [reason, damage] of table) {
    using run = new TestRun();
    const before = run.ready().keys;
    before.record([installation(1)]);
    damage(run);
    const { keys } = run.start();
    becomeReady(keys);
    assert.notEqual(usable(keys), usable(before));
    assert.equal(keys.journal.size, 0);
    assert.deepEqual(reasons(run), ["no-key", reason]);
  }
});

Deno.test("a key is replaced at once if a different machine has used it, or if the cluster has a new incarnation", () => {
  using run = new TestRun();
  const { keys } = run.ready();
  const first = keys.pair;
  const { number } = keys.nextReport();
  assert.equal(keys.answered(number, { seenBefore: number }), "new-key");
  assert.equal(usable(keys), null);
  // A late answer to an earlier report says nothing about the new key.
  assert.equal(keys.answered(number, { seenBefore: number }), "same-key");
  becomeReady(keys);
  const second = keys.pair;
  assert(second !== null && second !== first);
  keys.projected(projection(encodeBase64url(second.publicKey), SECOND_INCARNATION));
  assert.equal(usable(keys), null);
  becomeReady(keys, SECOND_INCARNATION);
  assert(keys.pair !== null && keys.pair !== second);
  assert.deepEqual(reasons(run), ["no-key", "copied-or-restored", "new-incarnation"]);
});

Deno.test("after a kill at any step of making a key, the next process finds no key or a complete one", () => {
  for (let steps = 0; steps < 4; steps++) {
    using run = new TestRun();
    const old = run.ready().keys;
    old.record([installation(1)]);
    const { keys, files } = run.start();
    becomeReady(keys);
    files.left = steps;
    // A failed write is logged, and leaves no key.
    keys.projected(projection(null, SECOND_INCARNATION));
    if (files.isDead) assert.equal(usable(keys), null);
    const found = run.start().keys;
    becomeReady(found);
    const isOld = usable(found) === usable(old);
    assert.equal(isOld, steps === 0, `after ${steps} steps`);
    assert.equal(found.journal.has(installation(1)), isOld, "the old key with its journal");
    assert.equal(run.lines.some(({ fields }) => fields.reason === "journal-damaged"), steps === 1);
  }
});

Deno.test("no key is used while its files cannot be written, and a key is made as soon as they can", () => {
  using run = new TestRun();
  const { keys } = run.start();
  Deno.writeTextFileSync(run.directory, "no directory");
  keys.projected(projection(null));
  assert.equal(keys.nextReport().bootKey, null);
  assert.equal(keys.nextReport().bootKey, null);
  const errors = run.lines.filter(({ level }) => level === "error");
  assert.equal(errors.length, 1, "one line for all tries");
  assert.match(errors[0]?.message ?? "", /cannot write its boot key.*File exists/);
  Deno.removeSync(run.directory);
  assert.notEqual(keys.nextReport().bootKey, null);
});

Deno.test("files of /run that are lost while the agent runs are written again from memory", () => {
  using run = new TestRun();
  const { keys } = run.ready();
  keys.record([installation(1)]);
  run.wipe();
  keys.record([installation(2)]);
  run.disk.remove("journal");
  keys.nextReport();
  const again = run.ready().keys;
  assert.equal(usable(again), usable(keys));
  assert(again.journal.has(installation(1)) && again.journal.has(installation(2)));
  // A change to the file from outside is repaired as well.
  Deno.writeTextFileSync(`${run.directory}/journal`, "install nonsense\n", { append: true });
  again.record([installation(3)]);
  const third = run.ready().keys;
  assert.equal(usable(third), usable(keys));
  assert.equal(third.journal.size, 3);
});

Deno.test("a failed write adds nothing to the journal, and the next write succeeds", () => {
  using run = new TestRun();
  const { keys, files } = run.ready();
  keys.record([installation(1)]);
  files.left = 0;
  files.last = "half";
  assert.throws(() => keys.record([2, 3, 5].map((spi) => installation(spi))), Killed);
  assert(!keys.journal.has(installation(2)));
  const again = run.ready().keys;
  again.record([installation(4)]);
  const third = run.ready().keys;
  assert(third.journal.has(installation(1)) && third.journal.has(installation(4)));
  assert(!third.journal.has(installation(3)));
  assert.equal(usable(third), usable(keys));
});

Deno.test("the journal refuses records without a usable key", () => {
  using run = new TestRun();
  const { keys } = run.start();
  assert.throws(() => keys.record([installation(1)]), /usable boot key/);
});

Deno.test("a long journal is made shorter, and still excludes retired epochs", () => {
  using run = new TestRun();
  const { keys } = run.ready();
  for (let spi = 0; spi < 1000; spi++) keys.record([installation(spi, 1 + spi % 2)]);
  const before = run.disk.size("journal") ?? 0;
  keys.compact(new Map([[NETWORK, [2]]]));
  const after = run.disk.size("journal") ?? 0;
  assert(after < 0.6 * before, `${before} bytes became ${after}`);
  assert.equal(keys.journal.size, 500);
  assert(keys.journal.has(installation(77, 1)), "retired, so never again");
  keys.record([installation(5000, 2)]);
  const again = run.ready().keys;
  assert(again.journal.has(installation(77, 1)) && again.journal.has(installation(5000, 2)));
  // A small file is not rewritten.
  const size = run.disk.size("journal");
  again.compact(new Map([[NETWORK, [3]]]));
  assert.equal(run.disk.size("journal"), size);
});

Deno.test("the journal drops a deleted network, and still excludes its keys", () => {
  using run = new TestRun();
  const { keys } = run.ready();
  for (let spi = 0; spi < 1000; spi++) keys.record([installation(spi, 1 + spi % 2)]);
  const [none, one] = [{ networks: [], retained: [] }, { id: NETWORK }];
  for (const live of [{ networks: [one] }, { retained: [one] }, { transit: one }]) {
    keys.dropNetworksBut({ ...none, ...live });
    assert.equal(keys.journal.size, 1000);
  }
  keys.dropNetworksBut(none);
  const { journal } = run.ready().keys;
  assert.equal(journal.size, 0);
  assert.deepEqual([1, 2, 3].map((epoch) => journal.has(installation(5000, epoch))), [
    true,
    true,
    false,
  ]);
});

Deno.test("the journal stays short while an old epoch lives on among a thousand new ones", () => {
  using run = new TestRun();
  const { keys } = run.ready();
  for (let epoch = 1; epoch <= 1000; epoch++) {
    assert(!keys.journal.has(installation(epoch, epoch)));
    keys.record([installation(epoch, epoch)]);
    keys.compact(new Map([[NETWORK, [epoch, 1]]]));
  }
  const { journal } = run.ready().keys;
  assert(journal.size < 500, `${journal.size} records`);
  for (let epoch = 1; epoch <= 1000; epoch++) assert(journal.has(installation(epoch, epoch)));
  assert(!journal.has(installation(5000, 1)), "a new peer can still get SAs of the old epoch");
});

Deno.test("when the host leaves the cluster, its key and journal are deleted", () => {
  using run = new TestRun();
  const { keys } = run.ready();
  keys.remove();
  assert.equal(usable(keys), null);
  assert.deepEqual(keys.nextReport().bootKey, null);
  assert.deepEqual([...Deno.readDirSync(run.directory)], []);
});

Deno.test("the private half of a boot key is in its file and nowhere else", () => {
  using run = new TestRun();
  const { keys } = run.ready();
  const privateKey = encodeBase64url(keys.pair?.privateKey.reveal() ?? new Uint8Array());
  assert(decodeUtf8(run.disk.read("boot.key") ?? new Uint8Array()).includes(privateKey));
  const shown = [
    JSON.stringify(keys.pair),
    Deno.inspect(keys, { depth: 9 }),
    JSON.stringify(keys.nextReport()),
    JSON.stringify(run.lines),
    decodeUtf8(run.disk.read("journal") ?? new Uint8Array()),
  ];
  for (const text of shown) assert(!text.includes(privateKey), text);
  run.disk.replace("boot.key", encodeUtf8(`{"v":1,"privateKey":"${privateKey}"`));
  run.start();
  assert(!JSON.stringify(run.lines).includes(privateKey));
  assert.equal((Deno.statSync(`${run.directory}/boot.key`).mode ?? 0) & 0o777, 0o600);
});
