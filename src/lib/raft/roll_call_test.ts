import assert from "node:assert/strict";
import { encodeMembership } from "./membership.ts";
import { Raft } from "./mod.ts";
import { MemoryStorage } from "./testing/memory_storage.ts";

const PATIENCE_TICKS = 120;

/** Voter a of a, b and c, just after its start. */
function started(isNewMember = () => false): Raft {
  const storage = new MemoryStorage({ voters: ["a", "b", "c"], learners: [] });
  const random = { below: () => 0, bytes: (length: number) => new Uint8Array(length) };
  return new Raft({ id: "a", storage, random, floor: 0, formerMembers: "hostile", isNewMember });
}

function claim(raft: Raft, from: string, term: number): void {
  raft.step({ kind: "heartbeat", from, to: "a", term, commit: 0, match: 0, round: 0 });
}

function answer(raft: Raft, from: string, voters: readonly string[], commit = 9): void {
  const membership = { voters, learners: [] };
  raft.step({ kind: "roll-call-reply", from, to: "a", term: 1, commit, membership });
}

function during(raft: Raft, ticks: number, act: () => void = () => {}): void {
  for (let tick = 0; tick < ticks; tick++) {
    act();
    raft.tick();
  }
}

Deno.test("after a start, a leader is believed as soon as a second voter counts it as a member", () => {
  const raft = started();
  claim(raft, "b", 5);
  assert.equal(raft.term, 0);
  answer(raft, "c", ["a", "b", "c"]);
  claim(raft, "b", 5);
  assert.equal(raft.leader, "b");
});

Deno.test("a dead voter delays a member that has started, but does not stop it", () => {
  const raft = started();
  during(raft, PATIENCE_TICKS + 1, () => claim(raft, "b", 5));
  assert.equal(raft.leader, "b");
});

Deno.test("of two voters that call each other removed, neither is believed", () => {
  const raft = started();
  during(raft, 3 * PATIENCE_TICKS, () => {
    answer(raft, "b", ["a", "b", "d"]);
    answer(raft, "c", ["a", "c", "e"], 1e9);
    claim(raft, "b", 5);
    claim(raft, "c", 6);
  });
  assert.equal(raft.term, 0);
});

Deno.test("a failover needs no roll call, but a long absence does", () => {
  const absences = [
    { pass: (raft: Raft) => during(raft, 100), term: 6 },
    { pass: (raft: Raft) => during(raft, 300), term: 5 },
    { pass: (raft: Raft) => raft.tick(300), term: 5 },
  ];
  for (const { pass, term } of absences) {
    const raft = started();
    for (const from of ["b", "c"]) answer(raft, from, ["a", "b", "c"], 0);
    during(raft, 1, () => claim(raft, "b", 5));
    pass(raft);
    claim(raft, "c", 6);
    assert.equal(raft.term, term);
  }
});

Deno.test("a member that has just caught up follows a handover, even before its first tick", () => {
  const raft = started();
  claim(raft, "b", 5);
  assert.deepEqual(raft.ready()?.messages.map(({ kind, to }) => [kind, to]), [["roll-call", "b"]]);
  raft.advance();
  for (const from of ["b", "c"]) answer(raft, from, ["a", "b", "c"], 0);
  claim(raft, "b", 5);
  claim(raft, "c", 6);
  assert.equal(raft.leader, "c");
});

Deno.test("a member that the log has just removed is not believed on the caller's older word", () => {
  const raft = started(() => true);
  answer(raft, "c", ["a", "b", "c"]);
  const data = encodeMembership({ voters: ["a", "b"], learners: [] });
  const entries = [{ kind: "membership", term: 5, index: 1, data }];
  const prev = { term: 0, index: 0 };
  raft.step({ kind: "append", from: "b", to: "a", term: 5, prev, entries, commit: 1 });
  claim(raft, "c", 1_000);
  assert.deepEqual([raft.leader, raft.term], ["b", 5]);
  // Without a leader, the caller may know of a member that was added meanwhile.
  during(raft, 30);
  claim(raft, "z", 6);
  claim(raft, "z", 7);
  assert.deepEqual([raft.leader, raft.term], ["z", 7]);
});
