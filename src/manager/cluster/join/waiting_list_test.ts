import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { WaitingList } from "./waiting_list.ts";

function scene() {
  const clock = new HandClock();
  const list = new WaitingList(clock);
  const ask = (fingerprint, peerAddress) => list.ask({ fingerprint, peerAddress, request: {} });
  return { clock, list, ask, size: () => list.list(() => true).length };
}

Deno.test("one address, or one /48, has at most 64 waiting hosts", () => {
  const { ask, size, list } = scene();
  for (let at = 0; at < 100; at++) {
    ask(`four${at}`, `192.0.2.1:${1000 + at}`);
    ask(`six${at}`, `[2001:db8:0:${at}::1]:1000`);
  }
  assert.equal(size(), 128);
  assert.deepEqual(["four63", "four64"].map((one) => ask(one, "192.0.2.1:9").isListed), [
    true,
    false,
  ]);
  list.remove("four0");
  assert.ok(ask("four64", "192.0.2.1:9").isListed);
});

Deno.test("strangers that fill the list do not keep a shop's box out", () => {
  const { ask, size, list } = scene();
  const flood = () => {
    for (let at = 0; at < 4000; at++) ask(`stranger${at}`, `198.51.100.${at % 50}:1000`);
  };
  flood();
  assert.ok(ask("box", "192.0.2.1:1000").isListed);
  flood();
  assert.deepEqual([size(), list.get("box")?.fingerprint], [2048, "box"]);
});

Deno.test("a host that asks as it is told stays, asks ever less often, and goes when it stops", () => {
  const { clock, ask, size } = scene();
  const pauses = [];
  for (let count = 0; count < 100; count++) {
    pauses.push(ask("box", "192.0.2.1:1000").askAgainMs);
    clock.pass(pauses.at(-1));
    assert.equal(size(), 1);
  }
  assert.deepEqual([pauses[0], pauses.at(-1)], [1000, 30_000]);
  clock.pass(90_000);
  assert.equal(size(), 0);
});

Deno.test("a key is marked while two machines use it, but not after a reboot", () => {
  const { clock, list } = scene();
  const marks = [..."aabbccbcccc"].map((probe) => {
    clock.pass(50_000);
    list.ask({ fingerprint: "box", peerAddress: "192.0.2.1:1000", request: { probe } });
    return list.list(() => true)[0].isKeyShared ? "!" : "-";
  });
  assert.equal(marks.join(""), "------!!!!-");
});
