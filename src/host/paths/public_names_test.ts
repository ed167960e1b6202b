import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { PublicNames } from "./public_names.ts";

Deno.test("a name is looked up again only in doubt, ever more rarely, and outlasts a name server that fails", async () => {
  const clock = new HandClock();
  let [answer, questions, changes] = [["192.0.2.1"], 0, 0];
  const lookUp = () => (questions++, Promise.resolve(answer));
  const names = new PublicNames({ clock, lookUp, onChange: () => changes++ });
  const doubtFor = async (seconds: number) => {
    for (let left = seconds; left > 0; left--) {
      clock.pass(1_000);
      names.doubt("relay.example");
      await Promise.resolve();
    }
  };
  assert.deepEqual([names.addressesOf("192.0.2.7"), names.addressesOf("relay.example")], [[
    "192.0.2.7",
  ], []]);
  await Promise.resolve();
  clock.pass(600_000);
  assert.deepEqual([names.addressesOf("relay.example"), questions, changes], [["192.0.2.1"], 1, 1]);
  answer = [];
  await doubtFor(600);
  assert.deepEqual([names.addressesOf("relay.example"), changes], [["192.0.2.1"], 1]);
  assert.ok(questions > 2 && questions < 20, `${questions} questions`);
  answer = ["192.0.2.2"];
  await doubtFor(60);
  assert.deepEqual([names.addressesOf("relay.example"), changes], [["192.0.2.2"], 2]);
});

Deno.test("a name keeps its addresses of one family while the name server gives only the other", async () => {
  const clock = new HandClock();
  let answer = ["2001:DB8:0::1", "fe80::1%eth0", "192.0.2.1"];
  const names = new PublicNames({
    clock,
    lookUp: () => Promise.resolve(answer),
    onChange: () => {},
  });
  names.doubt("relay.example");
  await Promise.resolve();
  assert.deepEqual(names.addressesOf("relay.example"), ["192.0.2.1", "2001:db8::1"]);
  answer = ["2001:db8::2"];
  clock.pass(60_000);
  names.doubt("relay.example");
  await Promise.resolve();
  assert.deepEqual(names.addressesOf("relay.example"), ["192.0.2.1", "2001:db8::2"]);
  assert.deepEqual(names.addressesOf("2001:db8::7"), ["2001:db8::7"]);
});

Deno.test("a dead name server holds only a few look-ups, and the other names get their turn", async () => {
  const asked: ((addresses: readonly string[]) => void)[] = [];
  const names = new PublicNames({
    clock: new HandClock(),
    lookUp: () => new Promise((resolve) => asked.push(resolve)),
    onChange: () => {},
  });
  const all = Array.from({ length: 40 }, (_, at) => `host${at}.example`);
  for (const name of all) names.doubt(name);
  assert.equal(asked.length, 8);
  for (const answer of asked) {
    answer(["192.0.2.1"]);
    await Promise.resolve();
  }
  assert.deepEqual(all.flatMap((name) => names.addressesOf(name)), all.map(() => "192.0.2.1"));
});
