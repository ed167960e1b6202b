import assert from "node:assert/strict";
import type { Bytes } from "../../base/mod.ts";
import { type CheckEnds, Conversation } from "./conversation.ts";
import { PROBE_SOURCE } from "../access/mod.ts";
import { decodeProbe, encodeProbe } from "./frame.ts";
import type { Way } from "./ways.ts";

const MTU = 1416;
const CHECK = "c".repeat(26);
const WAYS: readonly Way[] = [
  { mac: "02:00:0a:40:00:02", processor: 0 },
  { mac: "02:00:0a:40:00:03", processor: 0 },
  { mac: "02:00:0a:40:00:02", processor: 3 },
];
const NOTHING = { small: "none", full: "none" };
const ALL = { small: "all", full: "all" };
let drawn = 0;
const random = {
  bytes: (count: number) => new Uint8Array(count).fill(++drawn),
  below: () => 0,
};

function converse(
  nodeId: string,
  peers: readonly string[],
  { ways = WAYS, ...more }: Partial<CheckEnds> & { readonly ways?: readonly Way[] } = {},
) {
  const ends = {
    checkId: CHECK,
    nodeId,
    mtuBytes: MTU,
    peers: peers.map((peer) => ({ nodeId: peer, ways })),
    ...more,
  };
  return new Conversation(ends, random);
}

/** Frames that an end has for a peer. */
const due = (one: Conversation, peer: string) => one.due(peer).map(({ frame }) => frame);

/** The results of both ends when only the frames arrive that `passes` lets through. */
function exchange(one: Conversation, two: Conversation, passes: (frame: Bytes) => boolean) {
  for (const [sender, receiver, to] of [[one, two, "two"], [two, one, "one"]] as const) {
    for (const frame of due(sender, to).filter(passes)) {
      const [answer] = receiver.hear(frame);
      assert(answer !== undefined);
      if (passes(answer.frame)) assert.deepEqual(sender.hear(answer.frame), []);
    }
  }
}

Deno.test("frames of both sizes are heard and answered, both ways", () => {
  const [one, two] = [converse("one", ["two"]), converse("two", ["one"])];
  assert.deepEqual(due(one, "two").map(({ length }) => length), [64, 64, 64, 14 + MTU]);
  assert.deepEqual(one.exchanged("two"), { heard: NOTHING, answered: NOTHING });
  exchange(one, two, () => true);
  for (const [end, peer] of [[one, "two"], [two, "one"]] as const) {
    assert.deepEqual(end.exchanged(peer), { heard: ALL, answered: ALL });
    assert(end.isComplete);
    assert.deepEqual(end.due(peer), []);
  }
});

Deno.test("each way is tried: to its address, from its processor", () => {
  const sent = converse("one", ["two"]).due("two").map(({ frame, processor }) => [
    frame[5],
    processor,
  ]);
  assert.deepEqual(sent, [[2, 0], [3, 0], [2, 3], [2, 0]]);
});

Deno.test("one silent way is noticed, and tried again", () => {
  const [one, two] = [converse("one", ["two"]), converse("two", ["one"])];
  exchange(one, two, (frame) => frame[5] !== 3);
  const some = { small: "some", full: "all" };
  assert.deepEqual(one.exchanged("two"), { heard: some, answered: some });
  assert(!one.isComplete);
  assert.deepEqual(due(one, "two").map((frame) => frame[5]), [3]);
});

Deno.test("a peer that begins late is sent again what it cannot have heard, three times at most", () => {
  const ways = WAYS.slice(0, 1);
  const [early, late] = [
    converse("one", ["two"], { ways }),
    converse("two", ["one"], { ways }),
  ];
  const [small, full] = due(late, "one");
  assert(small !== undefined && full !== undefined);
  const sent = early.hear(small);
  assert.deepEqual(sent.map(({ frame }) => frame.length), [64, 64, 14 + MTU]);
  const back = sent.flatMap(({ frame }) => late.hear(frame));
  for (const frame of [...back.map((one) => one.frame), full]) {
    for (const answer of early.hear(frame)) late.hear(answer.frame);
  }
  assert(early.isComplete && late.isComplete);
  const [again] = due(converse("three", ["one"], { ways }), "one");
  const deaf = converse("one", ["three"], { ways });
  const counts = Array.from({ length: 6 }, () => deaf.hear(again ?? new Uint8Array()).length);
  assert.deepEqual(counts, [3, 3, 3, 1, 1, 1]);
});

for (const order of ["before the other listens", "with the other", "after the other's frames"]) {
  Deno.test(`one full frame goes each way if an end begins ${order}`, () => {
    const [one, two] = [converse("one", ["two"]), converse("two", ["one"])];
    const unheard = order.startsWith("before") ? one.begin("two") : [];
    const wire = two.begin("one").map(({ frame }) => ({ frame, to: one }));
    const begin = () => wire.push(...one.begin("two").map(({ frame }) => ({ frame, to: two })));
    if (order.startsWith("with")) begin();
    for (const [index, { frame, to }] of wire.entries()) {
      wire.push(...to.hear(frame).map(({ frame }) => ({ frame, to: to === one ? two : one })));
      if (index === 0 && order.startsWith("after")) begin();
    }
    assert(one.isComplete && two.isComplete);
    assert.equal([...unheard, ...wire].filter(({ frame }) => frame.length > MTU).length, 2);
  });
}

Deno.test("a silent peer gets the full frame with the first repetition", () => {
  const one = converse("one", ["two"]);
  one.begin("two");
  assert.deepEqual(due(one, "two").map(({ length }) => length), [64, 64, 64, 14 + MTU]);
});

Deno.test("only the receiver of a frame can answer it", () => {
  const [one, two] = [converse("one", ["two"]), converse("two", ["one"])];
  const [first] = due(one, "two");
  assert(first !== undefined);
  const [answer] = two.hear(first);
  const genuine = decodeProbe(answer?.frame ?? new Uint8Array(), MTU);
  assert(genuine !== null);
  const encode = (probe: typeof genuine) => encodeProbe(probe, "02:00:0a:40:00:01", MTU);
  one.hear(encode({ ...genuine, nonce: new Uint8Array(16) }));
  one.hear(encode({ ...genuine, pair: new Uint8Array(16) }));
  assert.deepEqual(one.exchanged("two").answered, NOTHING);
  one.hear(encode(genuine));
  assert.deepEqual(one.exchanged("two").answered, { small: "some", full: "none" });
});

Deno.test("frames that are none of this check are neither heard nor answered", () => {
  const one = converse("one", ["two"]);
  const frames = due(converse("two", ["one"]), "one");
  const [small, full] = [frames[0], frames.at(-1)];
  assert(small !== undefined && full !== undefined);
  const changed = (at: number) => {
    const copy = small.slice();
    copy[at] = (copy[at] ?? 0) ^ 0xff;
    return copy;
  };
  const [foreign] = due(converse("three", ["one"]), "one");
  const [earlier] = due(converse("two", ["one"], { checkId: "e".repeat(26) }), "one");
  const [misled] = due(converse("two", ["four"]), "four");
  const strange = [
    new Uint8Array(),
    small.subarray(0, 63),
    full.subarray(0, full.length - 1),
    // Source, EtherType, magic, version, kind, way, pair.
    ...[6, 11, 12, 14, 18, 19, 20, 24, 39].map(changed),
    foreign ?? small,
    earlier ?? small,
    misled ?? small,
  ];
  for (const frame of strange) assert.deepEqual(one.hear(frame), []);
  assert.deepEqual(one.exchanged("two").heard, NOTHING);
  assert(one.hear(small).length > 0);
});

Deno.test("the source of probes is a group address, which no bridge forwards from", () => {
  assert.equal(Number.parseInt(PROBE_SOURCE.slice(0, 2), 16) & 1, 1);
});

Deno.test("when only the full frame is lost, lesser ones find the largest size that passes", () => {
  const one = converse("one", ["two"], { lesserBytes: [1300, 1200, 1100] });
  const two = converse("two", ["one"]);
  assert.deepEqual(one.lesser("two"), []);
  const passes = (frame: Bytes): boolean => frame.length <= 14 + 1250;
  exchange(one, two, passes);
  for (const { frame } of one.lesser("two").filter(({ frame }) => passes(frame))) {
    one.hear(two.hear(frame)[0]?.frame ?? assert.fail());
  }
  assert.equal(one.largestLesser("two"), 1200);
  assert.deepEqual(one.lesser("two").map(({ frame }) => frame.length), [14 + 1300]);
  assert.deepEqual(two.exchanged("one").heard, { small: "all", full: "none" });
});

Deno.test("counted frames follow the first answer, are never repeated, and show a partial loss", () => {
  const [one, two] = [
    converse("one", ["two"], { countFrames: 10 }),
    converse("two", ["one"], { countFrames: 10 }),
  ];
  const counted = due(one, "two").flatMap((frame) => one.hear(two.hear(frame)[0].frame));
  assert.equal(counted.length, 10);
  assert.equal(two.exchanged("one").loss, undefined);
  for (const { frame } of [...counted.slice(4), counted[9]]) assert.deepEqual(two.hear(frame), []);
  for (const frame of due(two, "one")) two.hear(one.hear(frame)[0].frame);
  assert.deepEqual([two.exchanged("one").loss, two.isComplete], [{ sent: 10, lost: 4 }, false]);
  for (const { frame } of counted) two.hear(frame);
  assert.deepEqual([two.exchanged("one").loss, two.isComplete], [undefined, true]);
});

Deno.test("a burst follows the first answer, and is repeated until it is answered", () => {
  const [one, two] = [["one", "two"], ["two", "one"]].map(([own, peer]) =>
    converse(own, [peer], { sendsBurst: true })
  );
  const bursts = (end, peer) => end.due(peer).filter(({ isBurst }) => isBurst);
  assert.deepEqual(bursts(one, "two"), []);
  for (const [end, peer, other] of [[one, "two", two], [two, "one", one]]) {
    for (const frame of due(end, peer)) end.hear(other.hear(frame)[0].frame);
  }
  assert.deepEqual(two.exchanged("one"), { heard: ALL, answered: ALL, missesBurst: true });
  for (const [end, peer, other] of [[one, "two", two], [two, "one", one]]) {
    assert(!other.isComplete);
    const [{ frame }] = bursts(end, peer);
    const withoutVirtio = frame.subarray(10);
    assert.deepEqual(other.hear(withoutVirtio.subarray(0, 54 + 64)), [], "the first segment");
    end.hear(other.hear(withoutVirtio)[0].frame);
    assert.deepEqual(end.due(peer), []);
  }
  assert.deepEqual(two.exchanged("one"), { heard: ALL, answered: ALL });
  assert(one.isComplete && two.isComplete);
});
