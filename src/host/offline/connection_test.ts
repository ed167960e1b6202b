import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { HostConnection } from "./connection.ts";

/** Each timer fires `lateMs` after its time. */
function connectionWith(lateMs) {
  const clock = new HandClock();
  const schedule = clock.schedule.bind(clock);
  clock.schedule = (delayMs, callback) => schedule(delayMs + lateMs, callback);
  const calls = { offline: 0 };
  const connection = new HostConnection({
    kept: { found: null, isInUse: true },
    projection: { value: {}, isKept: false },
    onOffline: () => calls.offline++,
    clock,
  });
  connection.setStream("up");
  connection.setStream("down");
  return { clock, connection, calls };
}

for (const [core, lateMs, offlineAtMs] of [["an idle", 0, 3_000], ["a starved", 70, 10_000]]) {
  Deno.test(`on ${core} core, a host works alone ${offlineAtMs} ms after its stream has ended`, () => {
    const { clock, connection, calls } = connectionWith(lateMs);
    const lostAtMs = clock.nowMs();
    clock.pass(offlineAtMs - 1);
    assert.deepEqual([connection.isOffline, calls.offline], [false, 0]);
    clock.pass(1);
    assert.deepEqual([connection.sinceMs, calls.offline, clock.timers], [lostAtMs, 1, 0]);
  });
}

Deno.test("each loss of the stream has the whole patience", () => {
  const { clock, connection, calls } = connectionWith(0);
  for (const waitedMs of [2_000, 4_000, 2_000]) {
    clock.pass(waitedMs);
    assert.equal(connection.isOffline, waitedMs > 3_000);
    connection.setStream("up");
    assert.deepEqual([connection.isOffline, clock.timers], [false, 0]);
    connection.setStream("down");
  }
  assert.equal(calls.offline, 1);
});
