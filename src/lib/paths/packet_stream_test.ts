import assert from "node:assert/strict";
import { concatBytes } from "../../base/mod.ts";
import { PacketStream } from "./packet_stream.ts";

function open() {
  const written: Uint8Array[] = [];
  return { stream: new PacketStream((bytes) => written.push(bytes), 0), written };
}

const frames = (count: number) => Array.from({ length: count }, () => new Uint8Array(1_400));

Deno.test("records have the documented form, and arrive whole wherever TCP cuts them", () => {
  const sender = open();
  sender.stream.send("frame", [Uint8Array.of(7, 8), Uint8Array.of(9)], 0);
  sender.stream.send("datagram", [Uint8Array.of(5)], 0);
  const bytes = concatBytes(...sender.written);
  assert.deepEqual([...bytes], [1, 0, 2, 7, 8, 1, 0, 1, 9, 2, 0, 1, 5]);
  for (let cut = 0; cut <= bytes.length; cut++) {
    const { stream, written } = open();
    assert(stream.receive(bytes.slice(0, cut), 0) && stream.receive(bytes.slice(cut), 0));
    const got = stream.handOn(10).map(({ kind, bytes }) => `${kind} ${bytes}`);
    assert.deepEqual(got, ["frame 7,8", "frame 9", "datagram 5"]);
    assert.deepEqual([...concatBytes(...written)], [3, 0, 4, 0, 0, 0, 4 + 3 * 64]);
  }
});

Deno.test("frames beyond the window are dropped, and a datagram still passes", () => {
  const [sender, receiver] = [open(), open()];
  sender.stream.send("frame", frames(1_000), 0);
  sender.stream.send("datagram", [new Uint8Array(1_400)], 0);
  assert(receiver.stream.receive(concatBytes(...sender.written), 0));
  const got = receiver.stream.handOn(Infinity);
  assert.deepEqual([got.length, got.at(-1)?.kind], [90, "datagram"]);
});

/** Floods a link that has an endless buffer. @returns its use and the longest wait in it, both in the last 5 of 20 s */
function flood(
  { mbit, roundTripMs, laterMs = roundTripMs }: {
    mbit: number;
    roundTripMs: number;
    laterMs?: number;
  },
) {
  const [sender, receiver, burst] = [open(), open(), frames(Math.ceil(mbit / 2))];
  const underWay: { readonly atMs: number; readonly bytes: Uint8Array }[] = [];
  let [freeAtMs, usedMs, queueMs] = [0, 0, 0];
  for (let nowMs = 0; nowMs < 20_000; nowMs += 2) {
    if (nowMs === 15_000) [usedMs, queueMs] = [0, 0];
    sender.stream.send("frame", burst, nowMs);
    for (const bytes of sender.written.splice(0)) {
      const takesMs = bytes.length * 8 / mbit / 1000;
      queueMs = Math.max(queueMs, freeAtMs - nowMs);
      freeAtMs = Math.max(freeAtMs, nowMs) + takesMs;
      usedMs += takesMs;
      underWay.push({ atMs: freeAtMs + (nowMs < 3_000 ? roundTripMs : laterMs), bytes });
    }
    while (underWay.length > 0 && underWay[0].atMs <= nowMs) {
      assert(receiver.stream.receive(underWay.splice(0, 1)[0].bytes, nowMs));
      receiver.stream.handOn(Infinity);
      for (const bytes of receiver.written.splice(0)) assert(sender.stream.receive(bytes, nowMs));
    }
  }
  return { share: usedMs / 5_000, queueMs };
}

Deno.test("a flood fills a slow or a long link, and keeps its queue short", () => {
  for (const link of [{ mbit: 4, roundTripMs: 20 }, { mbit: 40, roundTripMs: 80 }]) {
    const { share, queueMs } = flood(link);
    assert(share > 0.9 && queueMs < 150, `${link.mbit} Mbit/s: ${share} used, ${queueMs} ms`);
  }
});

Deno.test("an unknown record, a false acknowledgement and an ignored window break the protocol", () => {
  assert.equal(open().stream.receive(Uint8Array.of(4, 0, 0), 0), false);
  assert.equal(open().stream.receive(Uint8Array.of(3, 0, 4, 0, 0, 0, 1), 0), false);
  assert.equal(open().stream.receive(Uint8Array.of(3, 0, 1, 1), 0), false);
  const empties = (count: number) => new Uint8Array(3 * count).map((_, at) => at % 3 ? 0 : 1);
  assert.equal(open().stream.receive(empties(16_000), 0), true);
  assert.equal(open().stream.receive(empties(17_000), 0), false);
});

Deno.test("a connection is dead when nothing is acknowledged, or nothing comes", () => {
  const { stream } = open();
  assert.deepEqual([stream.isDead(70_000), stream.isDead(70_001)], [false, true]);
  stream.send("frame", [new Uint8Array(1)], 0);
  assert(stream.receive(Uint8Array.of(3, 0, 4, 0, 0, 0, 65), 100));
  stream.send("frame", frames(1), 10_000);
  stream.send("frame", frames(1), 14_000);
  assert.deepEqual([stream.isDead(14_400), stream.isDead(14_401)], [false, true]);
});

Deno.test("a flood fills a link again after its round trip has grown", () => {
  const { share, queueMs } = flood({ mbit: 40, roundTripMs: 20, laterMs: 100 });
  assert(share > 0.9 && queueMs < 150, `${share} used, ${queueMs} ms`);
});

Deno.test("acknowledgements may be late while bytes arrive, but not for ever", () => {
  const { stream } = open();
  stream.send("frame", frames(1), 0);
  for (let nowMs = 0; nowMs <= 60_000; nowMs += 1_000) {
    assert(!stream.isDead(nowMs), `at ${nowMs} ms`);
    assert(stream.receive(Uint8Array.of(1, 0, 1, 9), nowMs));
  }
  assert(stream.isDead(60_001));
});
