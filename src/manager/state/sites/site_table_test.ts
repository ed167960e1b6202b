import assert from "node:assert/strict";
import { Level, OWN_LEVEL } from "../../../protocol/mod.ts";
import { StateConversation } from "../testing/conversation.ts";

/** How many nodes one more join looks up, in a site that has this many. */
function lookupsOfJoin(size, { level, token = "", site = "" }) {
  const talk = new StateConversation();
  const say = (line) => assert.match(talk.say(line.trim()), / rev \d/, line);
  const join = (number) => say(`join host${number} level=${level} ${site}`);
  say(`init host1 level=${level}`);
  say(`token token uses=100 ${token}`);
  for (let number = 2; number <= size; number++) join(number);
  const { nodes } = talk.state;
  const get = nodes.get.bind(nodes);
  let lookups = 0;
  nodes.get = (id) => (lookups++, get(id));
  join(size + 1);
  return lookups;
}

Deno.test("a join looks up no more nodes in a large site than in a small one, at every format level", () => {
  for (let level = Level.gateway; level <= OWN_LEVEL; level++) {
    const spokes = level >= Level.spokes ? [{ level, token: "spoke=shop", site: "site=shop" }] : [];
    for (const setting of [{ level }, ...spokes]) {
      const few = lookupsOfJoin(4, setting);
      assert(few > 0, "the lookups are counted");
      assert.equal(lookupsOfJoin(20, setting), few, JSON.stringify(setting));
    }
  }
});
