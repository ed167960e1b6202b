import assert from "node:assert/strict";
import fc from "fast-check";
import { encodeMembership } from "./membership.ts";
import { type Entry, type Message, Raft } from "./mod.ts";
import { MemoryStorage } from "./testing/memory_storage.ts";

/** Mostly valid numbers, and now and then an invalid one. */
const number = fc.oneof(
  { weight: 12, arbitrary: fc.integer({ min: 0, max: 6 }) },
  {
    weight: 1,
    arbitrary: fc.constantFrom<unknown>(-1, 1.5, NaN, 2 ** 52, 2 ** 60, "1", null, undefined),
  },
);
const position = fc.oneof(
  { weight: 12, arbitrary: fc.record({ term: number, index: number }) },
  { weight: 1, arbitrary: fc.constantFrom<unknown>(null, undefined, {}) },
);
const membership = fc.constantFrom<unknown>(
  { voters: ["a", "b", "c"], learners: [] },
  { voters: ["b"], learners: ["a"] },
  { voters: [], learners: [] },
  { voters: ["a", "a"], learners: [] },
  { voters: [7], learners: null },
  null,
);
const data = fc.constantFrom<unknown>(
  new Uint8Array([1]),
  new Uint8Array(),
  encodeMembership({ voters: ["a", "b"], learners: ["c"] }),
  "text",
);
const kind = fc.constantFrom("data", "noop", "membership", "other");

const message = fc.record({
  kind: fc.constantFrom(
    "pre-vote",
    "pre-vote-reply",
    "vote",
    "vote-reply",
    "append",
    "append-accepted",
    "append-rejected",
    "heartbeat",
    "heartbeat-reply",
    "snapshot-part",
    "snapshot-progress",
    "timeout-now",
    "nonsense",
  ),
  from: fc.constantFrom("b", "c", "z", "a", "removed"),
  to: fc.constantFrom("a", "a", "a", "a", "b"),
  term: fc.oneof(fc.constant("current"), number),
  last: position,
  prev: position,
  hint: position,
  snapshot: position,
  match: fc.constantFrom<unknown>(0, 1, 2, 3, 2 ** 60),
  commit: number,
  rejected: number,
  round: number,
  offset: number,
  granted: fc.constantFrom<unknown>(true, true, false, "yes"),
  transfer: fc.boolean(),
  done: fc.boolean(),
  data,
  meta: fc.record({ term: number, index: number, membership }),
  // Mostly contiguous, with terms that often rise: these get furthest.
  entries: fc.tuple(number, fc.array(fc.record({ term: number, kind, data }), { maxLength: 3 }))
    .map(([from, entries]) => entries.map((entry, at) => ({ ...entry, index: Number(from) + at }))),
});

const action = fc.oneof(
  { weight: 6, arbitrary: message.map((message) => ({ does: "hear" as const, message })) },
  {
    weight: 4,
    arbitrary: fc.constantFrom(
      ...(["tick", "elect", "propose", "read", "transfer", "change", "work", "work"] as const),
    ).map((does) => ({ does })),
  },
);

Deno.test("no message makes a member throw, whatever its state", () => {
  const complaints = new Set<string>();
  const roles = new Set<string>();
  fc.assert(
    fc.property(fc.array(action, { maxLength: 60 }), (actions) => {
      const storage = new MemoryStorage({ voters: ["a", "b", "c"], learners: [] });
      const random = { below: () => 0, bytes: (length: number) => new Uint8Array(length) };
      const isNewMember = (id: string) => id === "z";
      const raft = new Raft({ id: "a", storage, random, floor: 0, isNewMember });
      for (const action of actions) {
        switch (action.does) {
          case "hear": {
            const { message } = action;
            const term = message.term === "current" ? raft.term : message.term;
            const complaint = raft.step({ ...message, term } as unknown as Message);
            if (complaint !== null) complaints.add(complaint.code);
            break;
          }
          case "tick":
            for (let count = 0; count < 10; count++) raft.tick();
            break;
          case "elect": {
            raft.campaign();
            const granted = { from: "b", to: "a", granted: true };
            raft.step({ kind: "pre-vote-reply", ...granted, term: raft.term + 1 });
            raft.step({ kind: "vote-reply", ...granted, term: raft.term });
            break;
          }
          case "change":
            raft.changeMembership({ kind: "remove", id: "c" });
            break;
          case "propose":
            raft.propose(new Uint8Array([1]));
            break;
          case "read":
            raft.requestRead();
            break;
          case "transfer":
            raft.transferLeadership("b");
            break;
          case "work":
            for (let ready = raft.ready(); ready !== null; ready = raft.ready()) {
              storage.save(ready);
              raft.advance();
            }
        }
        roles.add(raft.role);
      }
    }),
    { numRuns: 3000, seed: 1 },
  );
  // Otherwise the messages were too random to test much.
  assert.deepEqual([...complaints].sort(), ["impossible", "malformed"]);
  assert.deepEqual([...roles].sort(), ["candidate", "follower", "leader", "pre-candidate"]);
});

Deno.test("a message that no honest member sends is reported", () => {
  const storage = new MemoryStorage({ voters: ["a", "b"], learners: [] });
  const random = { below: () => 0, bytes: (length: number) => new Uint8Array(length) };
  const raft = new Raft({ id: "a", storage, random, floor: 0 });
  const entry = (index: number, term: number): Entry => ({
    index,
    term,
    kind: "data",
    data: new Uint8Array(),
  });
  const append = {
    kind: "append" as const,
    from: "b",
    to: "a",
    term: 2,
    prev: { term: 0, index: 0 },
    commit: 0,
  };
  const table: [Message, string][] = [
    [{ ...append, to: "b", entries: [] }, "A message from b is for b"],
    [{ ...append, from: "a", entries: [] }, "A message from a is for a"],
    [{ ...append, entries: [entry(2, 1)] }, "A append of b: entry 1 is out of order"],
    [{ ...append, entries: [entry(1, 3)] }, "A append of b: entry 1 has an invalid term"],
    [
      { ...append, entries: [entry(1, 2), entry(2, 1)] },
      "A append of b: entry 2 has an invalid term",
    ],
    [
      { ...append, entries: [{ ...entry(1, 1), kind: "membership" }] },
      "A append of b: entry 1 has an unknown kind",
    ],
    [{ ...append, term: -1, entries: [] }, "A append of b: its term is not a number"],
  ];
  for (const [message, reason] of table) {
    assert.deepEqual(raft.step(message), { code: "malformed", reason });
  }
  assert.equal(raft.ready(), null, "none of them has done anything");
});

Deno.test("a leader refuses impossible replies", () => {
  const storage = new MemoryStorage({ voters: ["a", "b", "c"], learners: [] });
  const random = { below: () => 0, bytes: (length: number) => new Uint8Array(length) };
  const raft = new Raft({ id: "a", storage, random, floor: 0 });
  raft.campaign();
  const answer = { from: "b", to: "a", term: 1 };
  raft.step({ kind: "pre-vote-reply", ...answer, granted: true });
  raft.step({ kind: "vote-reply", ...answer, granted: true });
  assert.equal(raft.role, "leader");
  const prev = { term: 0, index: 0 };
  const table: [Message, string][] = [
    [
      { kind: "append-accepted", ...answer, match: 2 },
      "b acknowledges entry 2, which this leader does not have",
    ],
    [
      { kind: "heartbeat-reply", ...answer, round: 1 },
      "b acknowledges round 1, which has not begun",
    ],
    [
      { kind: "append", ...answer, prev, entries: [], commit: 0 },
      "Both b and a claim to be the leader of term 1",
    ],
  ];
  for (const [message, reason] of table) {
    assert.deepEqual(raft.step(message), { code: "impossible", reason });
  }
  assert.equal(raft.role, "leader");
});

/** Messages that a removed manager could send. The members that removed it must ignore them. */
function forgeries(from: string, term: number): Message[] {
  const envelope = { from, to: "a", term };
  const prev = { term: 1, index: 1 };
  const entry = { term, index: 2, kind: "data", data: new Uint8Array([6]) } as const;
  const meta = { term, index: 99, membership: { voters: [from], learners: [] } };
  return [
    { kind: "heartbeat", ...envelope, commit: 0, match: 1e9, round: 0 },
    { kind: "append", ...envelope, prev, entries: [entry], commit: 2 },
    { kind: "snapshot-part", ...envelope, meta, offset: 0, data: new Uint8Array([6]), done: true },
    { kind: "vote", ...envelope, last: { term, index: 99 }, transfer: true },
    { kind: "vote-reply", ...envelope, granted: false },
    { kind: "pre-vote-reply", ...envelope, granted: false },
    { kind: "append-accepted", ...envelope, match: 1e9 },
    { kind: "timeout-now", ...envelope },
  ];
}

/** A follower in term 1, which hears no leader and has one entry. */
function followerOf(voters: string[], isNewMember?: (id: string) => boolean): Raft {
  const storage = new MemoryStorage({ voters, learners: [] });
  const entry = { term: 1, index: 1, kind: "data", data: new Uint8Array() } as const;
  storage.save({
    early: [],
    chunks: [],
    snapshot: null,
    entries: [entry],
    hardState: { term: 1, vote: null, commit: 1, serial: 1 },
    mustSync: true,
    messages: [],
    committed: [],
    reads: [],
    lostReads: [],
  });
  const random = { below: () => 0, bytes: (length: number) => new Uint8Array(length) };
  const options = isNewMember === undefined ? {} : { isNewMember };
  return new Raft({ id: "a", storage, random, floor: 0, ...options });
}

Deno.test("a removed member is neither followed nor answered, whichever member leads", () => {
  for (const message of [...forgeries("removed", 101), ...forgeries("removed", 1)]) {
    const raft = followerOf(["a", "b"]);
    const before = raft.status();
    assert.equal(raft.step(message), null);
    assert.deepEqual(raft.status(), before, message.kind);
    assert.equal(raft.damage, null, message.kind);
    assert.deepEqual(raft.ready()?.messages ?? [], [], message.kind);
  }
});

Deno.test("a member follows a leader that joined meanwhile if the caller knows it", () => {
  const raft = followerOf(["a", "b"], (id) => id === "new");
  const heartbeat = { kind: "heartbeat", to: "a", term: 9, commit: 0, match: 0, round: 0 } as const;
  raft.step({ ...heartbeat, from: "other" });
  assert.equal(raft.leader, null);
  raft.step({ ...heartbeat, from: "new" });
  assert.deepEqual([raft.leader, raft.term], ["new", 9]);
});

Deno.test("a message with an impossibly high term is refused, and elections still work", () => {
  for (const message of forgeries("b", 2 ** 52 - 1)) {
    const raft = followerOf(["a", "b", "c"]);
    assert.equal(raft.step(message)?.code, "impossible", message.kind);
    assert.equal(raft.term, 1, message.kind);
  }
  const raft = followerOf(["a", "b", "c"]);
  const heartbeat = {
    kind: "heartbeat",
    from: "b",
    to: "a",
    commit: 0,
    match: 0,
    round: 0,
  } as const;
  assert.equal(raft.step({ ...heartbeat, term: 1_000_000_001 }), null, "19 years of elections");
  assert.equal(raft.term, 1_000_000_001);
});
