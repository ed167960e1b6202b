import assert from "node:assert/strict";
import { RecentIds } from "../recent_ids.ts";
import { decodeSnapshot, encodeSnapshot } from "../snapshot/snapshot.ts";
import { idOf, StateConversation } from "../testing/conversation.ts";
import { assertDone } from "../testing/routes.ts";

/** What a snapshot of this level says about an existing, a deleted and a never created network. */
function existenceAt(level) {
  const talk = new StateConversation();
  talk.say(`init host1 level=${level}`);
  assertDone(talk, "network shop", "network old", "delete old");
  const state = decodeSnapshot(encodeSnapshot(talk.state));
  return ["shop", "old", "lost"].map((name) => state.networkExistence(idOf(name)));
}

Deno.test("the state tells a deleted network from one that it has never had", () => {
  assert.deepEqual(existenceAt(16), ["present", "deleted", "unknown"]);
});

Deno.test("a snapshot that a manager of 0.9.0 may read has no deleted networks", () => {
  assert.deepEqual(existenceAt(15), ["present", "unknown", "unknown"]);
});

Deno.test("a full set of recent IDs forgets the oldest", () => {
  const ids = new RecentIds(2);
  for (const id of ["a", "b", "c"]) ids.add(id);
  assert.deepEqual(ids.all(), ["b", "c"]);
});
