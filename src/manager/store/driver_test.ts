import assert from "node:assert/strict";
import { encodeUtf8, type Frame, newId } from "../../base/mod.ts";
import { HandClock } from "../../base/testing/clock.ts";
import type { Message, Raft } from "../../lib/raft/mod.ts";
import { Floor } from "./disk/floor.ts";
import { Leading } from "./leading.ts";
import { decodeMessage, encodeMessage } from "./message_codec.ts";
import {
  createStore,
  type Leadership,
  LOCAL_TIMING,
  openStore,
  type RaftTransport,
  type Store,
  WIDE_AREA_TIMING,
} from "./mod.ts";
import { clock, eventually, keepingLogger, pause } from "./testing/managers.ts";
import { openAlone, random, Recorder, withDirectory } from "./testing/store.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

type WithoutAddress<M> = M extends Message ? Omit<M, "from" | "to"> : never;
type Letter = WithoutAddress<Message>;

/** Records the frames that a store sends, and delivers those of the test. */
class Wire implements RaftTransport {
  readonly sent: { readonly to: string; readonly frame: Frame; readonly lane: string }[] = [];
  peers: readonly string[] = [];
  onSend: (frame: Frame) => void = () => {};
  receiver: ((from: string, frame: Frame) => void) | null = null;

  listen(receiver: Wire["receiver"]): void {
    this.receiver = receiver;
  }

  send(to: string, frames: readonly Frame[], lane: "log" | "snapshot"): void {
    for (const frame of frames) {
      this.sent.push({ to, frame, lane });
      this.onSend(frame);
    }
  }

  setPeers(ids: readonly string[]): void {
    this.peers = ids;
  }
}

/** A store whose only other member is a learner called `b`, played by the test. */
async function withLearner(
  body: (
    store: Store<number>,
    wire: Wire,
    about: { readonly directory: string; readonly incarnation: string; readonly lines: string[] },
  ) => Promise<void>,
): Promise<void> {
  await withDirectory(async (parent) => {
    const [directory, incarnation, wire] = [`${parent}/store`, newId(random), new Wire()];
    const lines: string[] = [];
    createStore({ directory, incarnation, random, founder: "a" });
    const store = openStore<number>({
      directory,
      machine: new Recorder(),
      memberId: "a",
      random,
      clock,
      transport: wire,
      logger: keepingLogger(lines),
      snapshotEvery: 20,
      keepEntries: 0,
      onFailure: (error) => {
        throw error;
      },
    });
    await store.addLearner("b");
    assert.deepEqual(wire.peers, ["b"]);
    try {
      await body(store, wire, { directory, incarnation, lines });
    } finally {
      await store.close();
    }
    assert.equal(wire.receiver, null);
  });
}

Deno.test(
  "a leader sends entries before they are on its disk; a follower promises only after disk and floor are synced",
  sanitized,
  () =>
    withLearner(async (store, wire, { directory, incarnation }) => {
      const serialOnDisk = () => {
        const floor = Floor.open(`${directory}/floor`);
        floor.close();
        return floor.serial;
      };
      const hear = (message: Letter) =>
        wire.receiver?.("b", encodeMessage({ ...message, from: "b", to: "a" }, incarnation));
      // The first append is not answered, and a probe may have only one under way.
      const { term, lastIndex } = store.status();
      hear({ kind: "append-accepted", term, match: lastIndex });
      await eventually(
        () => store.status().members[0]?.state === "replicate",
        () => "it replicates",
      );
      const before = serialOnDisk();
      const seen: (readonly [string, number])[] = [];
      wire.onSend = (frame) => {
        const message = decodeMessage(frame, { from: "a", to: "b", incarnation });
        const hasEntries = message.kind === "append" && message.entries.length > 0;
        if (hasEntries || message.kind === "append-accepted") {
          seen.push([message.kind, serialOnDisk()]);
        }
      };
      await store.propose(encodeUtf8("entry"));
      assert.deepEqual(seen, [["append", before]]);
      assert.equal(serialOnDisk(), before + 1);
      const prev = { term, index: lastIndex + 1 };
      const entry = {
        term: term + 1,
        index: prev.index + 1,
        kind: "noop",
        data: new Uint8Array(),
      } as const;
      hear({ kind: "append", term: term + 1, prev, entries: [entry], commit: prev.index });
      await eventually(() => seen.length === 2, () => "it answers");
      assert.deepEqual(seen[1], ["append-accepted", before + 2]);
    }),
);

Deno.test(
  "a proposal is answered only after all watchers were told of its entry",
  sanitized,
  () =>
    withLearner(async (store) => {
      const order: string[] = [];
      store.watch((results) => order.push(`watched ${results.length}`));
      await Promise.all(
        ["x", "y"].map((text) =>
          store.propose(encodeUtf8(text)).then(() => order.push("answered"))
        ),
      );
      assert.deepEqual(order, ["watched 2", "answered", "answered"]);
    }),
);

Deno.test(
  "messages of a different incarnation are ignored, and logged once",
  sanitized,
  () =>
    withLearner(async (store, wire, { lines }) => {
      const { term } = store.status();
      const usurper = {
        kind: "heartbeat",
        from: "b",
        to: "a",
        commit: 0,
        match: 0,
        round: 0,
      } as const;
      for (let times = 0; times < 3; times++) {
        wire.receiver?.("b", encodeMessage({ ...usurper, term: term + 9 }, newId(random)));
      }
      await pause(50);
      assert.equal(store.status().term, term);
      assert.ok(store.isLeader);
      assert.equal(lines.filter((line) => line.includes("incarnation")).length, 1);
    }),
);

Deno.test(
  "a snapshot that is being sent is replaced only after a long time",
  sanitized,
  () =>
    withLearner(async (store, wire, { incarnation }) => {
      for (let number = 0; number < 25; number++) await store.propose(encodeUtf8(`${number}`));
      await eventually(() => store.status().snapshotIndex > 0, () => "there is a snapshot");
      const { term, snapshotIndex } = store.status();
      // The learner has no entries, and the log no longer has those that it needs.
      const rejection = {
        kind: "append-rejected",
        from: "b",
        to: "a",
        term,
        hint: { term: 0, index: 0 },
      } as const;
      await eventually(() => {
        for (let rejected = 1; rejected < 10; rejected++) {
          wire.receiver?.("b", encodeMessage({ ...rejection, rejected }, incarnation));
        }
        return store.status().members[0]?.state === "snapshot";
      }, () => JSON.stringify(store.status()));
      assert.ok(wire.sent.some(({ lane, frame }) => lane === "snapshot" && frame.kind === 10));
      for (let number = 0; number < 60; number++) await store.propose(encodeUtf8(`${number}`));
      await pause(100);
      assert.equal(store.status().snapshotIndex, snapshotIndex);
      for (let number = 0; number < 200; number++) await store.propose(encodeUtf8(`${number}`));
      await eventually(() => store.status().snapshotIndex > snapshotIndex, () => "patience ends");
    }),
);

Deno.test(
  "a store that was opened alone can grow later",
  sanitized,
  () =>
    withDirectory(async (parent) => {
      const directory = `${parent}/store`;
      createStore({ directory, incarnation: newId(random), random, founder: "a" });
      const alone = openAlone(directory, new Recorder());
      await alone.propose(encodeUtf8("first"));
      await assert.rejects(alone.addLearner("b"), /without a transport to other managers/);
      await alone.close();
      const [machine, wire] = [new Recorder(), new Wire()];
      const store = openStore<number>({
        directory,
        machine,
        memberId: "a",
        random,
        clock,
        transport: wire,
        logger: keepingLogger([]),
        onFailure: (error) => {
          throw error;
        },
      });
      assert.ok(store.isLeader);
      assert.deepEqual(machine.entries, ["first"]);
      await store.addLearner("b");
      assert.deepEqual(store.status().voters, ["a"]);
      assert.deepEqual(store.status().learners, ["b"]);
      await store.close();
      // A store that has a member id keeps it.
      const again = openAlone(directory, new Recorder());
      assert.equal(again.status().id, "a");
      await again.close();
    }),
);

Deno.test("a manager leads from the moment when an entry of its term is applied", () => {
  const raft = { role: "follower", term: 3 };
  const leading = new Leading(raft as Raft);
  const heard: (Leadership | null)[] = [];
  leading.watch((leadership) => heard.push(leadership));
  raft.role = "leader";
  leading.announce();
  leading.applied(2);
  assert.equal(leading.now, null);
  leading.applied(3);
  leading.announce();
  leading.announce();
  assert.deepEqual(heard, [{ term: 3 }]);
  raft.role = "follower";
  assert.equal(leading.now, null);
  // Deposed and elected again between two announcements: the duties of the old term must still end.
  raft.role = "leader";
  raft.term = 5;
  assert.equal(leading.now, null);
  leading.applied(5);
  leading.announce();
  assert.deepEqual(heard, [{ term: 3 }, null, { term: 5 }]);
});

Deno.test("the two timings have the documented durations", () => {
  for (
    const [timing, heartbeatMs, shortestMs, longestMs] of [
      [LOCAL_TIMING, 100, 600, 900],
      [WIDE_AREA_TIMING, 800, 4800, 7200],
    ] as const
  ) {
    assert.equal(timing.tickMs * timing.heartbeatTicks, heartbeatMs);
    assert.equal(timing.tickMs * timing.electionTicks, shortestMs);
    assert.equal(1.5 * timing.tickMs * timing.electionTicks, longestMs);
  }
});

Deno.test("a late tick does not delay the next, and the length of a tick can change without a restart", async () => {
  await withDirectory(async (parent) => {
    const [directory, wire] = [`${parent}/store`, new Wire()];
    createStore({ directory, incarnation: newId(random), random, founder: "a" });
    const delays: number[] = [];
    let tick = () => {};
    let nowMs = 0;
    let tickMs = LOCAL_TIMING.tickMs;
    const store = openStore<number>({
      directory,
      machine: new Recorder(),
      memberId: "a",
      random,
      clock: {
        ...clock,
        monotonicMs: () => nowMs,
        schedule: (delayMs, callback) => {
          delays.push(delayMs);
          tick = callback;
          return () => {};
        },
      },
      transport: wire,
      logger: keepingLogger([]),
      tickMs: () => tickMs,
      onFailure: (error) => {
        throw error;
      },
    });
    for (nowMs of [20, 47, 1_005, 1_020]) tick();
    assert.deepEqual(delays.splice(0), [20, 20, 13, 15, 20]);
    ({ tickMs } = WIDE_AREA_TIMING);
    tick();
    assert.deepEqual(delays, [WIDE_AREA_TIMING.tickMs]);
    await store.close();
  });
});

Deno.test(
  "a lone manager stops its ticks, and has them again for a new member",
  sanitized,
  () =>
    withDirectory(async (parent) => {
      const [directory, wire, hand] = [`${parent}/store`, new Wire(), new HandClock()];
      createStore({ directory, incarnation: newId(random), random, founder: "a" });
      const store = openStore<number>({
        directory,
        machine: new Recorder(),
        memberId: "a",
        random,
        clock: hand,
        transport: wire,
        logger: keepingLogger([]),
        onFailure: (error) => {
          throw error;
        },
      });
      try {
        assert.equal(hand.timers, 1);
        hand.pass(2_000);
        assert.equal(hand.timers, 0);
        await store.addLearner("b");
        hand.pass(10_000);
        await store.read();
        const sent = wire.sent.length;
        hand.pass(100);
        await eventually(() => wire.sent.length > sent);
      } finally {
        await store.close();
      }
    }),
);
