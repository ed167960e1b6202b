import assert from "node:assert/strict";
import { systemRandom } from "../../../lib/sys/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { fetchLog } from "./node_log.ts";

const ask = (report, { featureLevel = Level.unattended, isReachable = true } = {}) =>
  fetchLog(
    { random: systemRandom, isReachable: () => isReachable, questions: { askOne: () => report } },
    { id: "box", facts: { featureLevel } },
    5,
  );

Deno.test("the leader escapes what a worker sends as its log", async () => {
  assert.deepEqual((await ask({ lines: ["a\x1b[2J\nb"] })).lines, ["a\\u001b[2J\\nb"]);
  assert.deepEqual(await ask({ problem: "a\x07\nb" }), { problem: "a\\u0007 b" });
});

Deno.test("the leader says why it has no log", async () => {
  assert.match((await ask(null)).problem, /timed out/);
  assert.match((await ask(null, { isReachable: false })).problem, /not connected/);
  assert.match((await ask(null, { featureLevel: Level.fleets })).problem, /upgraded to 0.7.0/);
});
