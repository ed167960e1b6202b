// needs: root
import assert from "node:assert/strict";
import { encodeFrame, encodeUtf8 } from "../../base/mod.ts";
import { crank, eventually } from "../../base/testing/clock.ts";
import { StreamFrame } from "../../protocol/mod.ts";
import { listen, PATH, sanitized, setUp } from "../testing/stream.ts";

Deno.test(
  "a stream that replaces a different one leaves no gap, and applies no older projection",
  sanitized,
  async () => {
    const { manager, host, script } = await setUp();
    await using _ = manager;
    using listening = listen(host);
    const { stream, heard } = listening;
    await eventually(() => heard.up === 1);
    script.projection(0, 10);
    await eventually(() => heard.applied.length === 1);
    await stream.replace();
    assert.equal(script.streams, 2);
    // The old stream is used until the first frame of the new one.
    script.projection(0, 12);
    await eventually(() => heard.applied.length === 2);
    // The new stream's first projection is older: it is acknowledged, but not applied.
    script.projection(1, 11);
    await eventually(() => heard.received === 3);
    assert.equal(stream.received, "digest-11");
    script.projection(0, 14);
    script.projection(1, 13);
    await eventually(() => heard.received === 4);
    assert.deepEqual(heard.applied, ["digest-10", "digest-12", "digest-13"]);
    assert.equal(heard.down, 0);
    assert(stream.connected);
  },
);

Deno.test(
  "a false revision does not block the projections of the next leader",
  sanitized,
  async () => {
    const { manager, host, script } = await setUp();
    await using _ = manager;
    using listening = listen(host);
    const { clock, heard, link } = listening;
    await eventually(() => heard.up === 1);
    script.projection(0, 10 ** 9);
    await eventually(() => heard.applied.length === 1);
    await manager.stopListening();
    await manager.listen(0);
    link.setManagers([{ id: manager.cluster.founded.nodeId, address: manager.address }]);
    await crank(clock, () => heard.up === 2);
    script.projection(1, 11);
    await eventually(() => heard.received === 2);
    assert.equal(heard.applied.at(-1), "digest-11");
  },
);

Deno.test("at most one stream at a time is opened as a replacement", sanitized, async () => {
  const { manager, host, script } = await setUp();
  await using _ = manager;
  let opening = 0;
  let most = 0;
  manager.intercept = async (...request) => {
    most = Math.max(most, ++opening);
    await new Promise((resolve) => setTimeout(resolve, 20));
    opening--;
    return await script.intercept(...request);
  };
  using listening = listen(host);
  const { stream, heard } = listening;
  await eventually(() => heard.up === 1);
  await Promise.all([stream.replace(), stream.replace(), stream.replace()]);
  // The second new stream is for the certificates that arrived while the first one was opened.
  assert.deepEqual([most, script.streams], [1, 3]);
  script.projection(2, 10);
  await eventually(() => heard.received === 1);
  script.projection(0, 11);
  script.projection(1, 11);
  script.projection(2, 12);
  await eventually(() => heard.received === 2);
  assert.deepEqual(heard.applied, ["digest-10", "digest-12"]);
  assert.equal(heard.down, 0);
});

Deno.test(
  "a projection that was applied already is acknowledged, and not applied again",
  sanitized,
  async () => {
    const { manager, host, script } = await setUp();
    await using _ = manager;
    using listening = listen(host);
    const { heard } = listening;
    await eventually(() => heard.up === 1);
    script.projection(0, 10);
    script.projection(0, 10);
    await eventually(() => heard.received === 2);
    assert.deepEqual(heard.applied, ["digest-10"]);
    // Revisions of a restored cluster may be lower.
    script.projection(0, 3, {}, "second");
    await eventually(() => heard.received === 3);
    assert.deepEqual(heard.applied, ["digest-10", "digest-3"]);
  },
);

Deno.test("a stream that has ended is opened again, each time", sanitized, async () => {
  const { manager, host, script } = await setUp();
  await using _ = manager;
  using listening = listen(host);
  const { heard, clock } = listening;
  for (let stream = 0; stream < 3; stream++) {
    await crank(clock, () => heard.up === stream + 1);
    script.projection(stream, stream);
    await eventually(() => heard.received === stream + 1);
    script.end(stream);
    await eventually(() => heard.down === stream + 1);
  }
});

Deno.test("a lasting failure is logged once, although it names the time", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  let tries = 0;
  manager.intercept = (request, _principal, next) => {
    if (new URL(request.url).pathname !== PATH) return next();
    const problem = { code: "invalid-value", detail: `It is ${++tries} o'clock` };
    return Promise.resolve(Response.json(problem, { status: 422 }));
  };
  using listening = listen(host);
  const failures = () => host.lines.filter(({ fields }) => /o'clock/.test(String(fields.reason)));
  await crank(listening.clock, () => failures().length >= 3);
  assert.equal(failures().filter(({ level }) => level === "warn").length, 1);
});

Deno.test("a stream that is silent for seven seconds is dead", sanitized, async () => {
  const { manager, host, script } = await setUp();
  await using _ = manager;
  using listening = listen(host);
  const { heard, clock } = listening;
  await eventually(() => heard.up === 1);
  clock.pass(6_000);
  const heartbeat = { kind: StreamFrame.heartbeat, header: {}, body: new Uint8Array() };
  script.send(0, encodeFrame(heartbeat));
  script.projection(0, 1);
  await eventually(() => heard.received === 1);
  clock.pass(6_999);
  assert(listening.stream.connected);
  clock.pass(1);
  await eventually(() => heard.down === 1);
  assert(host.lines.some(({ fields }) => String(fields.reason).includes("7 seconds")));
});

Deno.test(
  "an answer that is not a stream of projections is closed, and the stream is tried again",
  sanitized,
  async () => {
    const { manager, host, script } = await setUp();
    await using _ = manager;
    using listening = listen(host);
    const { heard, clock } = listening;
    const header = { stateTimeMs: 1, revision: 1, digest: "1", part: 0, parts: 1, managers: [] };
    const ofBefore = encodeUtf8('{"v":1,"digest":"1","networks":[]}');
    const nonsense: ((stream: number) => void)[] = [
      // A leader of an earlier version.
      (stream) =>
        script.send(stream, encodeFrame({ kind: StreamFrame.projection, header, body: ofBefore })),
      (stream) => script.send(stream, encodeUtf8("HTTP is not what this is")),
      (stream) => script.projection(stream, 1, { part: 1, parts: 2 }),
      (stream) => script.projection(stream, 1, { digest: null }),
      (stream) => script.projection(stream, 1, { managers: "all of them" }),
    ];
    for (const [stream, speak] of nonsense.entries()) {
      await crank(clock, () => heard.up === stream + 1);
      speak(stream);
      await eventually(() => heard.down === stream + 1);
      if (stream > 0) continue;
      assert(host.lines.some(({ fields }) => String(fields.reason).includes("Upgrade the older")));
    }
    assert.deepEqual(heard.applied, []);
  },
);

Deno.test(
  "a new stream is opened before the manager's certificate expires",
  sanitized,
  async () => {
    const { manager, host, script } = await setUp();
    await using _ = manager;
    using listening = listen(host);
    const { heard, clock } = listening;
    await eventually(() => heard.up === 1);
    const halfAMinute = async () => {
      for (let times = 0; times < 6; times++) {
        script.projection(0, ++revision);
        await eventually(() => stream.received === `digest-${revision}`);
        clock.pass(5_000);
      }
    };
    const { stream } = listening;
    let revision = 0;
    // After 80 of 90 days the manager may not have renewed its certificate yet.
    clock.jump(80 * 86_400_000);
    await halfAMinute();
    assert.equal(script.streams, 1);
    clock.jump(86_400_000 + 60_000);
    await halfAMinute();
    await eventually(() => script.streams === 2);
    script.projection(1, ++revision);
    await eventually(() => stream.received === `digest-${revision}`);
    assert.equal(heard.down, 0);
  },
);
