import assert from "node:assert/strict";
import { MemoryStorage, Raft } from "./mod.ts";

Deno.test("of two rival candidates, exactly one tries again after two heartbeats", () => {
  const roles = ([["a", "b"], ["b", "a"]] as const).map(([id, rival]) => {
    const storage = new MemoryStorage({ voters: ["a", "b", "dead"], learners: [] });
    const random = { below: () => 0, bytes: (length: number) => new Uint8Array(length) };
    const raft = new Raft({ id, storage, random, floor: 0 });
    const envelope = { from: rival, to: id, term: 1 };
    raft.campaign();
    raft.step({ kind: "pre-vote-reply", ...envelope, granted: true });
    raft.step({ kind: "vote", ...envelope, last: { term: 0, index: 0 }, transfer: false });
    for (let tick = 0; tick < 10; tick++) raft.tick();
    return raft.role;
  });
  assert.deepEqual(roles, ["pre-candidate", "candidate"]);
});
