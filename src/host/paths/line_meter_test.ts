import assert from "node:assert/strict";
import { LineMeter, type MeteredPath } from "./line_meter.ts";
import { lineFaults } from "./path_faults.ts";

/** Pings twice a second. `others` gives the paths to further relays. */
function pinger(others: (path: MeteredPath) => MeteredPath[] = () => []) {
  const meter = new LineMeter();
  const pings = { answered: 0, lost: 0 };
  let nowMs = 0;
  return (count: number, { loseEvery = Infinity, ms = 20 as number | null } = {}) =>
    Array.from({ length: count }, (_, at) => {
      pings[(at + 1) % loseEvery === 0 ? "lost" : "answered"]++;
      const path = { nodeId: "a", pings: { ...pings }, smoothedRoundTripMs: ms, seenAddress: null };
      return meter.measure([path, ...others(path)], nowMs += 500);
    });
}

const conditions = (lines) => [...new Set(lines.map((line) => line.condition))];

Deno.test("steady loss is measured, and its fault lasts until the line has clearly recovered", () => {
  const ping = pinger();
  assert.equal(ping(5).at(-1).lossRatio, null);
  const line = ping(400, { loseEvery: 10 }).at(-1);
  assert(Math.abs(line.lossRatio - 0.1) < 0.01);
  assert.deepEqual(lineFaults(line).map(({ code }) => code), ["line-lossy"]);
  assert.deepEqual(conditions(ping(1_000, { loseEvery: 30 })), ["lossy"]);
  assert.deepEqual(lineFaults(ping(200).at(-1)), []);
});

Deno.test("one outage does not make a line lossy, and a line that is down has no figures", () => {
  const ping = pinger();
  assert.deepEqual(conditions([...ping(20), ...ping(8, { loseEvery: 1 }), ...ping(200)]), ["ok"]);
  assert.deepEqual(ping(1, { ms: null }), [null]);
});

Deno.test("a lasting queue is congestion, but a brief one or a satellite is not", () => {
  const ping = pinger();
  assert.deepEqual(conditions([...ping(40, { ms: 3_000 }), ...ping(200, { ms: 700 })]), ["ok"]);
  assert.deepEqual(conditions(ping(200, { ms: 3_000, loseEvery: 10 })), ["ok", "congested"]);
});

Deno.test("a second relay clears the line only if it has answered enough pings", () => {
  for (const [answered, condition] of [[100, "ok"], [3, "lossy"]] as const) {
    const ping = pinger((path) => [{ ...path, nodeId: "b", pings: { answered, lost: 0 } }]);
    assert.equal(ping(400, { loseEvery: 10 }).at(-1).condition, condition);
  }
});

Deno.test("totals that start again give no negative loss, which the leader would refuse", () => {
  const meter = new LineMeter();
  const ratios = [[50, 50], [2_000, 50], [3_000, 0]].map(([answered, lost]) =>
    meter.measure([{
      nodeId: "a",
      pings: { answered, lost },
      smoothedRoundTripMs: 1,
      seenAddress: null,
    }], 0).lossRatio
  );
  assert.deepEqual(ratios, [0.5, 0, 0]);
});
