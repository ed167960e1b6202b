import assert from "node:assert/strict";
import { encodeNews, present } from "../../../base/mod.ts";
import { idOf, type StateConversation } from "../testing/conversation.ts";
import { NOTHING_INSTALLED, project } from "../mod.ts";
import { after, projected } from "../testing/projection.ts";

/** Does a command, and returns whether all nodes get a new projection. */
function reachesAll(c: StateConversation, line: string): boolean {
  const [verb = "", ...words] = line.split(" ");
  return c.apply(c.command(verb, words)).changed.allNodes;
}

Deno.test("a member without endpoints learns exactly the subnets of all networks", () => {
  const c = after();
  const steps: readonly (readonly [string, readonly string[]])[] = [
    ["network a", ["10.64.0.0/24"]],
    ["network b encrypted=one", ["10.64.0.0/23"]],
    ["network c", ["10.64.0.0/23", "10.64.2.0/24"]],
    ["network d", ["10.64.0.0/22"]],
    ["delete a", ["10.64.1.0/24", "10.64.2.0/23"]],
    ["delete d", ["10.64.1.0/24", "10.64.2.0/24"]],
    ["network far subnet=172.30.0.0/28", ["10.64.1.0/24", "10.64.2.0/24", "172.30.0.0/28"]],
    ["delete b", ["10.64.2.0/24", "172.30.0.0/28"]],
  ];
  assert.deepEqual(projected(c, "host3").subnets, []);
  for (const [line, subnets] of steps) {
    assert.ok(reachesAll(c, line), line);
    assert.deepEqual(projected(c, "host3").subnets, subnets, line);
  }
});

Deno.test("all members learn the address of a member that lies in a subnet", () => {
  const c = after("network shop");
  const steps: readonly (readonly [string, readonly string[]])[] = [
    ["join host4 vtep=10.64.0.9", ["10.64.0.9"]],
    ["describe host4 vtep=192.0.2.4", []],
    ["describe host2 vtep=10.64.0.7", ["10.64.0.7"]],
    ["remove host2", []],
  ];
  for (const [line, addresses] of steps) {
    assert.ok(reachesAll(c, line), line);
    assert.deepEqual(projected(c, "host3").membersInSubnets, addresses, line);
  }
  assert.ok(!reachesAll(c, "join host5"));
});

Deno.test("among 8,000 scattered subnets, a new one costs each member a few kilobytes", () => {
  const c = after();
  for (let number = 0; number < 8_000; number++) {
    c.say(`network n${number} subnet=10.${64 + (number >> 8)}.${number & 255}.0/25`);
  }
  const sentAfter = (line: string): number => {
    const now = () => present(project(c.state, idOf("host3"), NOTHING_INSTALLED), "A projection");
    const before = now();
    c.say(line);
    return encodeNews(now(), before).length;
  };
  assert.equal(projected(c, "host3").subnets?.length, 8_000);
  assert.ok(sentAfter("network more subnet=10.70.7.192/26") < 8_000);
  assert.ok(sentAfter("endpoint more/web@host3") < 2_000);
});
