import assert from "node:assert/strict";
import { decodeUtf8 } from "../../../base/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../mod.ts";

function clusterAt(level: number): StateConversation {
  const c = new StateConversation();
  const lines = [`init host1 level=${level}`, "token token", "join host2"];
  for (const line of [...lines, "network a subnet=10.9.0.0/24"]) c.say(line);
  return c;
}

/** Makes an endpoint. Returns the last byte of its address, or the code and field of the refusal. */
function add(c: StateConversation, endpoint: string): string {
  const answer = c.say(`endpoint ${endpoint}`);
  return /^(name-taken) \/endpoints\/0(\S+):/.exec(answer)?.slice(1).join(" ") ??
    /10\.9\.0\.(\d+)/.exec(answer)?.[1] ?? answer;
}

Deno.test("a name that is also an alias is unique only on its host", () => {
  const c = clusterAt(Level.names);
  const steps = [
    ["a/api@host1 aliases=api id=one", "2"],
    ["a/api@host1 aliases=api id=two", "name-taken /name"],
    ["a/api@host2 id=two", "name-taken /name"],
    ["a/api@host2 aliases=api id=two", "3"],
    ["a/more@host2 aliases=api", "4"],
    ["a/db@host1", "5"],
    ["a/db@host2 aliases=db id=second", "name-taken /name"],
  ] as const;
  for (const [endpoint, expected] of steps) assert.equal(add(c, endpoint), expected, endpoint);
});

Deno.test("a shared name has its address again on each host, in any order", () => {
  const c = clusterAt(Level.names);
  add(c, "a/api@host1 aliases=api id=one");
  add(c, "a/api@host2 aliases=api id=two");
  c.say("drop one two");
  c.state = decodeSnapshot(encodeSnapshot(c.state));
  assert.equal(add(c, "a/-other@host1"), "4");
  assert.equal(add(c, "a/api@host2 aliases=api id=two"), "3");
  assert.equal(add(c, "a/api@host1 aliases=api id=one"), "2");
});

Deno.test("below its level no name is shared or taken over, and snapshots are as before", () => {
  const c = clusterAt(Level.gateway);
  add(c, "a/api@host1 aliases=api id=one");
  assert.equal(add(c, "a/api@host2 aliases=api id=two"), "name-taken /name");
  assert.equal(add(c, "a/more@host2 aliases=api"), "name-taken /aliases/0");
  const { body } = c.command("endpoint", ["a/api@host2", "id=two"]);
  assert.ok("endpoints" in body);
  const takeover = { ...body, silentNodes: [c.id("host1")] };
  assert.equal(c.apply({ kind: "endpoints.create", body: takeover }).outcome.ok, false);
  c.say("drop one");
  const [former] = JSON.parse(decodeUtf8(encodeSnapshot(c.state))).formerAddresses;
  assert.deepEqual(Object.keys(former), ["ip", "name", "networkId"]);
  c.say(`describe host1 level=${Level.names}`);
  c.say(`raise ${Level.names}`);
  assert.equal(add(c, "a/api@host1 aliases=api id=one"), "2");
  assert.equal(add(c, "a/api@host2 aliases=api id=two"), "3");
});
