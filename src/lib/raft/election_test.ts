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

const random = { below: () => 0, bytes: (length) => new Uint8Array(length) };
const NOBODY = { voters: [], learners: [] };

/** Whether a member with this disk grants a pre-vote and a vote to a candidate whose log ends there. */
function grants(storage, last) {
  return ["pre-vote", "vote"].map((kind) => {
    const raft = new Raft({ id: "c", storage, random, floor: 0 });
    raft.step({ kind, from: "b", to: "c", term: 9, last, transfer: false });
    return raft.ready().messages[0].granted;
  });
}

/** A disk that has got the first entries from a leader. */
function fed(storage, entries) {
  const raft = new Raft({ id: "c", storage, random, floor: 0 });
  const prev = { term: 0, index: 0 };
  raft.step({ kind: "append", from: "a", to: "c", term: 2, prev, entries, commit: 0 });
  storage.save(raft.ready());
  return storage;
}

Deno.test("a member with an empty disk grants no vote, but one that lacks only its membership does", () => {
  const last = { term: 2, index: 5 };
  assert.deepEqual(grants(new MemoryStorage(NOBODY), last), [false, false]);
  const noop = { term: 1, index: 1, kind: "noop", data: new Uint8Array() };
  assert.deepEqual(grants(fed(new MemoryStorage(NOBODY), [noop]), last), [true, true]);
});

Deno.test("a member that came back votes as if it had all that was committed before, and does not stand", () => {
  const data = new TextEncoder().encode('{"v":1,"voters":["a","b","c"],"learners":[]}');
  const storage = fed(new MemoryStorage(NOBODY, { term: 2, index: 8 }), [
    { term: 1, index: 1, kind: "membership", data },
  ]);
  assert.deepEqual(grants(storage, { term: 2, index: 7 }), [false, false]);
  assert.deepEqual(grants(storage, { term: 2, index: 8 }), [true, true]);
  const raft = new Raft({ id: "c", storage, random, floor: 0 });
  raft.campaign();
  assert.equal(raft.role, "follower");
});

Deno.test("a member that came back follows no leader of an earlier term", () => {
  const storage = new MemoryStorage(NOBODY, { term: 2, index: 8 });
  const raft = new Raft({ id: "c", storage, random, floor: 0 });
  raft.step({ kind: "heartbeat", from: "b", to: "c", term: 1, commit: 0, match: 0, round: 0 });
  assert.equal(raft.leader, null);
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
