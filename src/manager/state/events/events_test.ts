import assert from "node:assert/strict";
import { StateConversation } from "../testing/conversation.ts";
import { decodeSnapshot, encodeSnapshot } from "../mod.ts";

Deno.test("the newest 1,000 events are kept, and a host that changes all the time pushes out only 100", () => {
  const c = new StateConversation();
  for (const line of ["init host1", "token token", "join host2"]) c.say(line);
  for (let n = 0; n < 1000; n++) c.say(`network net${n}`);
  assert.equal(c.state.events()[0]?.object.name, "net0");
  for (let n = 0; n < 1100; n++) c.say(`describe host2 mtu=${2000 + n}`);
  const events = c.state.events();
  assert.equal(events.length, 1000);
  assert.equal(events[0]?.object.name, "net100");
  assert.deepEqual(events.at(-1)?.changes, [{
    field: "underlayMtuBytes",
    from: "3098",
    to: "3099",
  }]);
  assert.deepEqual(decodeSnapshot(encodeSnapshot(c.state)).events(), events);
});
