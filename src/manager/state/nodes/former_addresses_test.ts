import assert from "node:assert/strict";
import fc from "fast-check";
import { decodeUtf8 } from "../../../base/mod.ts";
import { StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../mod.ts";
import { FormerAddresses, MAX_FORMER_ADDRESSES } from "./former_addresses.ts";

/** A network with the addresses 2 to 6. */
function smallNetwork(): StateConversation {
  const c = new StateConversation();
  for (const line of ["init host1", "token token", "join host2", "network a subnet=10.9.0.0/29"]) {
    c.say(line);
  }
  return c;
}

/** Makes endpoints, and returns the last byte of each address. */
function add(c: StateConversation, endpoints: string): string {
  return [...c.say(`endpoint ${endpoints}`).matchAll(/10\.9\.0\.(\d) /g)].map(([, last]) => last)
    .join(" ");
}

Deno.test("a name gets its address again, on any host and in any order", () => {
  const c = smallNetwork();
  assert.equal(add(c, "a/web@host1 a/client@host2"), "2 3");
  c.say("drop web");
  c.say("remove host2");
  c.state = decodeSnapshot(encodeSnapshot(c.state));
  assert.equal(add(c, "a/-other@host1 a/client@host1"), "4 3");
  assert.equal(add(c, "a/web@host1"), "2");
});

Deno.test("a former address goes to a different endpoint when no other is free, the oldest first", () => {
  const c = smallNetwork();
  add(c, "a/p@host1 a/q@host1 a/r@host1 a/s@host1");
  for (const name of ["s", "r", "q", "p"]) c.say(`drop ${name}`);
  assert.equal(add(c, "a/x@host1 a/y@host1 a/s@host1"), "6 4 5");
  assert.equal(add(c, "a/r@host1"), "3");
});

Deno.test("a chosen address wins over a former one", () => {
  const c = smallNetwork();
  add(c, "a/p@host1 a/q@host1");
  c.say("drop p q");
  assert.equal(add(c, "a/p@host1 ip=10.9.0.3"), "3");
  assert.equal(add(c, "a/q@host1"), "2");
});

Deno.test("no address is given twice, and a replica from a snapshot gives the same ones", () => {
  const lines = ["p", "q", "r", "s", "t", "-u", "-v"].flatMap((name) => [
    `drop ${name.replace("-", "")}`,
    `endpoint a/${name}@host1`,
    `endpoint a/${name}@host1 a/p@host2`,
    `endpoint a/${name}@host1 ip=10.9.0.4`,
  ]);
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...lines), { minLength: 30 }), (said) => {
      const [one, other] = [smallNetwork(), smallNetwork()];
      for (const line of said) {
        other.state = decodeSnapshot(encodeSnapshot(other.state));
        assert.equal(one.say(line), other.say(line));
        const { endpoints } = one.state;
        assert.equal(new Set([...endpoints.values()].map(({ ip }) => ip)).size, endpoints.size);
      }
    }),
    { numRuns: 20 },
  );
});

Deno.test("former addresses end with their network", () => {
  const c = smallNetwork();
  add(c, "a/web@host1");
  c.say("drop web");
  c.say("delete a");
  assert.deepEqual(JSON.parse(decodeUtf8(encodeSnapshot(c.state))).formerAddresses, []);
});

Deno.test("beyond the limit, the oldest former address is forgotten", () => {
  const forgotten: number[] = [];
  const former = new FormerAddresses(({ ip }) => forgotten.push(ip));
  for (let ip = 0; ip < MAX_FORMER_ADDRESSES + 2; ip++) {
    former.add({ networkId: "a", name: `n${ip}`, ip });
  }
  assert.deepEqual(forgotten, [0, 1]);
  assert.equal(former.of("a").size, MAX_FORMER_ADDRESSES);
});
