import assert from "node:assert/strict";
import { HandClock } from "../../../base/testing/clock.ts";
import { factsOf, reportOf } from "../testing/plane.ts";
import { Presence } from "./presence.ts";

Deno.test("a node is alive while it reports and its stream is open", () => {
  const clock = new HandClock();
  const presence = new Presence(clock);
  assert.deepEqual(presence.of("a", false), {
    alive: false,
    lastSeenAtMs: null,
    hostFaults: [],
    ipsec: null,
    unguarded: [],
    attached: new Set(),
  });
  // A stream that has just been opened, before the first report.
  assert.equal(presence.of("a", true).alive, true);
  const seenAtMs = clock.nowMs();
  presence.record("a", reportOf(factsOf("a"), { lastError: "no VXLAN", attached: ["e"] }));
  clock.pass(9_999);
  assert.deepEqual(presence.of("a", true), {
    alive: true,
    lastSeenAtMs: seenAtMs,
    hostFaults: [{ code: "error", subject: null, arguments: { reason: "no VXLAN" } }],
    ipsec: null,
    unguarded: [],
    attached: new Set(["e"]),
  });
  assert.equal(presence.of("a", false).alive, false);
  clock.pass(1);
  assert.equal(presence.of("a", true).alive, false);
});

Deno.test("setting the wall clock changes no node's liveness", () => {
  const clock = new HandClock();
  const presence = new Presence(clock);
  presence.record("a", reportOf(factsOf("a")));
  clock.jump(3_600_000);
  assert.equal(presence.of("a", true).alive, true);
  clock.pass(10_000);
  clock.jump(-7_200_000);
  assert.equal(presence.of("a", true).lastSeenAtMs, clock.nowMs() - 10_000);
  assert.equal(presence.of("a", true).alive, false);
});

Deno.test("a removed node counts as never seen", () => {
  const presence = new Presence(new HandClock());
  presence.record("a", reportOf(factsOf("a")));
  presence.forget("a");
  assert.equal(presence.of("a", false).lastSeenAtMs, null);
});

Deno.test("a new leader counts silence from its election, and knows which hosts have just come back", () => {
  const clock = new HandClock();
  const presence = new Presence(clock, ["a", "b"]);
  const report = (id: string) => presence.record(id, reportOf(factsOf(id)));
  assert.equal(presence.contactOf("a").silentForMs, 0);
  clock.pass(9_000);
  report("a");
  assert.deepEqual(presence.contactOf("a"), { silentForMs: 0, heardForMs: Infinity });
  clock.pass(40_000);
  assert.deepEqual(presence.contactOf("a"), { silentForMs: 40_000, heardForMs: 0 });
  assert.deepEqual(presence.contactOf("b"), { silentForMs: 49_000, heardForMs: 0 });
  for (const id of ["a", "b", "joined"]) report(id);
  clock.pass(3_000);
  report("a");
  assert.deepEqual(
    ["a", "b", "joined"].map((id) => presence.contactOf(id).heardForMs),
    [3_000, 3_000, Infinity],
  );
});

Deno.test("a node that this leader has never heard gets two minutes before it counts as dead", () => {
  const clock = new HandClock();
  const presence = new Presence(clock);
  const nodes = [["heard", 0], ["unheard", 0], ["new", clock.nowMs() + 60_000]];
  presence.record("heard", reportOf(factsOf("heard")));
  const deadAfter = (ms: number) => {
    clock.pass(ms);
    return nodes.filter(([id, joinedAtMs]) => presence.isDead({ id, joinedAtMs })).map(([id]) =>
      id
    );
  };
  assert.deepEqual(deadAfter(9_999), []);
  assert.deepEqual(deadAfter(1), ["heard"]);
  assert.deepEqual(deadAfter(109_999), ["heard"]);
  assert.deepEqual(deadAfter(1), ["heard", "unheard"]);
  assert.deepEqual(deadAfter(60_000), ["heard", "unheard", "new"]);
});

Deno.test("a node on a slow line gets the time that it asks for, up to 30 s in all", () => {
  for (const [slackMs, aliveMs] of [[5_000, 15_000], [1e9, 30_000]]) {
    const clock = new HandClock();
    const presence = new Presence(clock);
    presence.record("a", reportOf(factsOf("a"), { slackMs }));
    clock.pass(aliveMs - 1);
    assert.deepEqual([presence.of("a", true).alive, presence.isSilent("a")], [true, false]);
    clock.pass(1);
    assert.deepEqual([presence.of("a", true).alive, presence.isSilent("a")], [false, true]);
  }
});

Deno.test("a line holds until the next report with paths, and only while its node is alive", () => {
  const presence = new Presence(new HandClock());
  const line = { condition: "ok", lossRatio: 0, roundTripMs: 9, publicAddress: null, path: "tcp" };
  const after = (news, isConnected = true) => {
    presence.record("a", { ...reportOf(factsOf("a")), ...news });
    return presence.of("a", isConnected).line;
  };
  assert.deepEqual(
    [after({ paths: [], line }), after({}), after({}, false), after({ paths: [] })],
    [line, line, undefined, undefined],
  );
});
