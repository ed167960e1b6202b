import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { HandshakeTurns } from "./handshake_turns.ts";

Deno.test("eight handshakes begin in a turn, the newest first, and none for a connection that has ended", async () => {
  const turns = new HandshakeTurns();
  const begun: number[] = [];
  const nextTurn = async () => {
    while (begun.length === 0) await setImmediate();
  };
  const all = Array.from(
    { length: 20 },
    (_, number) => () => number !== 18 && begun.push(number) > 0,
  );
  for (const begin of all) turns.add(begin);
  turns.remove(all[17] ?? assert.fail());
  assert.deepEqual(begun.splice(0), [0, 1, 2, 3, 4, 5, 6, 7]);
  await nextTurn();
  assert.deepEqual(begun.splice(0), [19, 16, 15, 14, 13, 12, 11, 10]);
  await nextTurn();
  assert.deepEqual(begun, [9, 8]);
});

Deno.test("the newer connections of a flood do not overtake another source's", async () => {
  const turns = new HandshakeTurns();
  const begun = [];
  const flood = (count) => {
    for (let at = 0; at < count; at++) turns.add(() => begun.push("flood") > 0, "low");
  };
  flood(8);
  turns.add(() => begun.push("member") > 0);
  flood(16);
  while (begun.length < 25) await setImmediate();
  assert.equal(begun.indexOf("member"), 8);
});
