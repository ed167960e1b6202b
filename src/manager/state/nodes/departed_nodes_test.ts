import assert from "node:assert/strict";
import { decodeSnapshot, encodeSnapshot } from "../snapshot/snapshot.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { assertDone } from "../testing/routes.ts";
import { DepartedNodes, MAX_DEPARTED } from "./departed_nodes.ts";

const HOSTS = ["host2", "host3", "host4"];

/** A snapshot of this level, after an expiry, a displacement and an operator's removal. */
function departedAt(level) {
  const talk = new StateConversation();
  talk.say(`init host1 level=${level}`);
  assertDone(
    talk,
    "token token ephemeral=600",
    ...HOSTS.map((name) => `join ${name} level=14`),
    "evict host2",
    "join host3 id=next key=next level=14 displaces=host3",
    "remove host4",
  );
  return decodeSnapshot(encodeSnapshot(talk.state));
}

const membershipsAt = (level) => {
  const state = departedAt(level);
  return HOSTS.map((name) => state.membershipOf(idOf(name), null));
};

Deno.test("the state tells evictions from an operator's removal", () => {
  for (const level of [15, 16]) {
    assert.deepEqual(membershipsAt(level), ["evicted", "evicted", "removed"]);
  }
});

Deno.test("a snapshot that a manager of 0.8.0 may read has no evictions", () => {
  assert.deepEqual(membershipsAt(14), ["removed", "removed", "removed"]);
});

Deno.test("only a snapshot of level 16 has operators' removals, and the names of evicted nodes", () => {
  const recordsAt = (level) => {
    const state = departedAt(level);
    return [state.wasRemoved(idOf("host4")), state.findEvicted("HOST2")];
  };
  assert.deepEqual(recordsAt(15), [false, []]);
  assert.deepEqual(recordsAt(16), [true, [idOf("host2")]]);
});

Deno.test("the oldest departure is forgotten first", () => {
  const departed = new DepartedNodes();
  for (let number = 0; number <= MAX_DEPARTED; number++) departed.add(`${number}`);
  assert.deepEqual([departed.has("0"), departed.has("1")], [false, true]);
  assert.equal(departed.all().length, MAX_DEPARTED);
});
