import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { DeviceLedger } from "./ledger.ts";

const DAY_MS = 86_400_000;

function start() {
  const clock = new HandClock();
  const file = {
    writes: 0,
    read: () => file.text && JSON.parse(file.text),
    write(content) {
      if (file.isFull) throw new Error("no space");
      file.text = JSON.stringify(content);
      file.writes++;
    },
  };
  const alice = { id: "alice", renewedAtMs: 5, expiresAtMs: clock.nowMs() + 60_000 };
  const boot = () => new DeviceLedger(file, clock);
  return { clock, file, alice, boot, ledger: boot() };
}

Deno.test("an expired device stays expired when the clock goes back, also across a power cut", () => {
  const { clock, file, alice, boot, ledger } = start();
  for (const wanted of [[alice], [alice], [], []]) {
    assert.deepEqual(ledger.admitted([alice]), wanted);
    ledger.save();
    clock.pass(30_000);
  }
  assert.equal(file.writes, 2, "the start and the expiry");
  clock.jump(-DAY_MS);
  for (const one of [ledger, boot()]) assert.deepEqual(one.admitted([alice]), []);
});

Deno.test("time goes on from the disk's after a boot with a wrong clock", () => {
  const { clock, alice, boot, ledger } = start();
  ledger.save();
  clock.jump(-1000 * DAY_MS);
  const next = boot();
  assert.deepEqual(next.admitted([alice]), [alice]);
  clock.pass(60_000);
  assert.deepEqual(next.admitted([alice]), []);
});

Deno.test("a leader undoes a jump into the future, but cannot hold back the host's own clock", () => {
  const { clock, alice, boot, ledger } = start();
  clock.jump(DAY_MS);
  ledger.save();
  ledger.followLeader(clock.nowMs() - DAY_MS);
  assert.deepEqual(ledger.admitted([alice]), []);
  clock.jump(-DAY_MS);
  ledger.followLeader(clock.nowMs());
  ledger.save();
  for (const one of [ledger, boot()]) assert.deepEqual(one.admitted([alice]), [alice]);
});

Deno.test("a block holds on a full disk and across a boot, and only a later renewal ends it", () => {
  const { file, alice, boot, ledger } = start();
  ledger.save();
  ledger.followLeader(0);
  file.isFull = true;
  ledger.block(alice);
  assert.deepEqual([ledger.save(), ledger.admitted([alice])], ["no space", []]);
  file.isFull = false;
  assert.equal(ledger.save(), null);
  const [restored, renewed] = [4, 6].map((renewedAtMs) => ({ ...alice, renewedAtMs }));
  assert.deepEqual(boot().admitted([restored, alice, renewed]), [renewed]);
});

Deno.test("a damaged file admits no device, and is not overwritten", () => {
  for (
    const text of [
      "{",
      "null",
      '{"v":2,"timeMs":1,"blocks":{}}',
      '{"v":1,"timeMs":1,"blocks":{"alice":"x"}}',
    ]
  ) {
    const { file, alice, boot } = start();
    file.text = text;
    const ledger = boot();
    assert.notEqual(ledger.save(), null);
    assert.deepEqual([ledger.admitted([alice]), file.text], [[], text]);
    file.text = undefined;
    ledger.readAgain();
    assert.deepEqual(ledger.admitted([alice]), [alice]);
  }
});

Deno.test("a renewal made before a block does not lift it, whatever the host's clock says", () => {
  for (const skewMs of [0, -DAY_MS, DAY_MS]) {
    for (
      const [knewLeader, restarts] of [[true, true], [true, false], [false, true], [false, false]]
    ) {
      const { clock, alice, boot, ledger } = start();
      const offsetMs = clock.nowMs() - clock.monotonicMs();
      const renew = () => ({ ...alice, renewedAtMs: clock.monotonicMs() + offsetMs });
      clock.jump(skewMs);
      if (knewLeader) ledger.followLeader(offsetMs);
      clock.pass(1000);
      const earlier = renew();
      clock.pass(1000);
      ledger.block(alice);
      ledger.save();
      const next = restarts ? boot() : ledger;
      assert.ok(next.isBlocked(earlier));
      clock.pass(1000);
      const later = renew();
      next.followLeader(offsetMs);
      next.save();
      for (const one of [next, boot()]) {
        assert.deepEqual([one.isBlocked(earlier), one.isBlocked(later)], [true, false]);
      }
    }
  }
});

Deno.test("the last use of a device outlasts a boot, but not its key, its removal or damage", () => {
  const { file, boot, ledger, alice: { ...alice } } = start();
  alice.publicKey = "key";
  const use = { publicKey: "key", lastHandshakeMs: 7, receivedBytes: 8, sentBytes: 9 };
  ledger.save();
  ledger.keepLastUse(alice.id, use);
  ledger.save();
  assert.deepEqual(boot().lastUseOf(alice), use);
  assert.equal(boot().lastUseOf({ ...alice, publicKey: "next" }), undefined);
  ledger.pruneLastUses(() => false);
  assert.equal(ledger.lastUseOf(alice), undefined);
  file.text = file.text.replace('"sentBytes":9', '"sentBytes":"x"');
  assert.deepEqual([boot().lastUseOf(alice), boot().admitted([alice])], [undefined, [alice]]);
});

Deno.test("a device with a pre-shared key has access until the expiry that comes with that key", () => {
  const { clock, alice, boot, ledger } = start();
  const keyed = {
    ...alice,
    expiresAtMs: 0,
    preshared: { key: "", expiresAtMs: alice.expiresAtMs },
  };
  assert.deepEqual(ledger.admitted([keyed]), [keyed]);
  ledger.save();
  clock.pass(60_000);
  assert.deepEqual(ledger.admitted([keyed]), []);
  ledger.save();
  clock.jump(-DAY_MS);
  assert.deepEqual(boot().admitted([keyed]), []);
});
