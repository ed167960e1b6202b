import assert from "node:assert/strict";
import { decodeSnapshot, encodeSnapshot } from "../snapshot/snapshot.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { assertDone } from "../testing/routes.ts";
import { EvictedNodes, MAX_EVICTED } from "./evicted_nodes.ts";

/** Which of an expired, a displaced and an operator's removal a snapshot of this level counts as evictions. */
function rememberedAt(level) {
  const talk = new StateConversation();
  talk.say(`init host1 level=${level}`);
  const hosts = ["host2", "host3", "host4"];
  assertDone(
    talk,
    "token token ephemeral=600",
    ...hosts.map((name) => `join ${name} level=14`),
    "evict host2",
    "join host3 id=next key=next level=14 displaces=host3",
    "remove host4",
  );
  const state = decodeSnapshot(encodeSnapshot(talk.state));
  return hosts.filter((name) => state.wasEvicted(idOf(name)));
}

Deno.test("the state remembers evictions, but no removal by an operator", () => {
  assert.deepEqual(rememberedAt(15), ["host2", "host3"]);
});

Deno.test("a snapshot that a manager of 0.8.0 may read has no evictions", () => {
  assert.deepEqual(rememberedAt(14), []);
});

Deno.test("the oldest eviction is forgotten first", () => {
  const evicted = new EvictedNodes();
  for (let number = 0; number <= MAX_EVICTED; number++) evicted.add(`${number}`);
  assert.deepEqual([evicted.has("0"), evicted.has("1")], [false, true]);
  assert.equal(evicted.all().length, MAX_EVICTED);
});
