import assert from "node:assert/strict";
import { installedAs, planElements, planPeers } from "./plan_peers.ts";

const keyOf = (byte) => new Uint8Array(32).fill(byte).toBase64();
const [alice, bob] = [1, 2].map((n) => ({
  ip: `10.63.1.${n}`,
  publicKey: keyOf(n),
  expiresAtMs: 60_000,
}));
const CUT = ["add elements", "delete elements"];

function plan(wanted, installed) {
  return [
    ...planElements(wanted, installed, 0),
    ...planPeers({ familyId: 30, name: "wg" }, wanted, installed),
  ]
    .map((request) => request.describe().split(" of ")[0]);
}

Deno.test("a change of one device touches only its own peer and element", () => {
  for (
    const [before, after, wanted] of [
      [[bob], [{ ...bob }], []],
      [[], [bob], ["add elements", `set peer ${keyOf(2)}`]],
      [[bob], [], [...CUT, `delete peer ${keyOf(2)}`]],
      [[bob], [{ ...bob, expiresAtMs: 59_999 }], [...CUT, "add elements"]],
      [[bob], [{ ...bob, publicKey: keyOf(3) }], [
        `delete peer ${keyOf(2)}`,
        `set peer ${keyOf(3)}`,
      ]],
    ]
  ) assert.deepEqual(plan([alice, ...after], installedAs([alice, ...before])), wanted);
});

Deno.test("a widened peer and an endless element are repaired, but a rounded timeout is not", () => {
  const found = (changes) => ({ ...installedAs([{ ...alice, ...changes }]), toleranceMs: 5_000 });
  assert.deepEqual(plan([alice], found({ expiresAtMs: 59_990 })), []);
  assert.deepEqual(plan([alice], found({ expiresAtMs: Infinity })), [...CUT, "add elements"]);
  const peers = new Map([[alice.publicKey, "10.63.1.1/32,10.63.1.2/32"]]);
  assert.deepEqual(plan([alice], { ...found(), peers }), [`set peer ${keyOf(1)}`]);
});

Deno.test("a peer is replaced when its pre-shared key is set, changed or removed, so that the old session ends", () => {
  const keyed = (byte) => ({
    ...bob,
    expiresAtMs: 0,
    preshared: { key: keyOf(byte), expiresAtMs: 60_000 },
  });
  const replaced = [`delete peer ${keyOf(2)}`, `set peer ${keyOf(2)}`];
  for (const [before, after] of [[bob, keyed(8)], [keyed(8), keyed(9)], [keyed(8), bob]]) {
    assert.deepEqual(plan([alice, after], installedAs([alice, before])), replaced);
  }
  assert.deepEqual(plan([keyed(8)], installedAs([keyed(8)])), []);
  const [{ payload }] = planPeers({ familyId: 30, name: "wg" }, [keyed(8)], installedAs([]));
  assert.ok(Buffer.from(payload).includes(Buffer.from(keyOf(8), "base64")));
});
