/** Declares the tests of a range of seeds, with both ends. */
import assert from "node:assert/strict";
import { simulate } from "./simulation.ts";
import { formatFailure } from "./summary.ts";

export function testSeeds(program, from, to) {
  Deno.test(`Raft keeps its promises, seeds ${from} to ${to}`, () => {
    for (let seed = from; seed <= to; seed++) {
      if (simulate(program, seed).violation === null) continue;
      assert.fail(`\n${formatFailure(simulate(program, seed, { trace: "last" }))}`);
    }
  });
}

export function testUpgradeSeeds(program, from, to) {
  const seeds = to - from + 1;
  Deno.test(`an upgrade loses no write, and ends at the newest level, seeds ${from} to ${to}`, () => {
    const total = { stops: 0, elections: 0, operations: 0 };
    for (let seed = from; seed <= to; seed++) {
      const run = simulate(program, seed, { upgrade: true });
      if (run.violation !== null) {
        assert.fail(
          `\n${formatFailure(simulate(program, seed, { upgrade: true, trace: "last" }))}`,
        );
      }
      for (const key of ["stops", "elections", "operations"] as const) total[key] += run[key];
    }
    assert.ok(total.stops > seeds / 2, `managers that went back have stopped: ${total.stops}`);
    assert.ok(total.elections > seeds * 3, `leaders are replaced: ${total.elections}`);
    assert.ok(total.operations > seeds * 50, `clients are served: ${total.operations}`);
  });
}
