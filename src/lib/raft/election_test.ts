import assert from "node:assert/strict";
import { Raft } from "./mod.ts";
import { MemoryStorage } from "./testing/memory_storage.ts";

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

Deno.test("an election begins after 1 to 1.5 times the shortest timeout", () => {
  const waits = [() => 0, (bound: number) => bound - 1].map((below) => {
    const storage = new MemoryStorage({ voters: ["a", "b", "c"], learners: [] });
    const random = { below, bytes: (length: number) => new Uint8Array(length) };
    const raft = new Raft({ id: "a", storage, random, floor: 0, limits: { electionTicks: 30 } });
    let ticks = 0;
    for (; raft.role === "follower" && ticks < 100; ticks++) raft.tick();
    return ticks;
  });
  assert.deepEqual(waits, [30, 44]);
});
