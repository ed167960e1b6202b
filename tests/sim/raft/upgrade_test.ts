import assert from "node:assert/strict";
import { realProgram } from "./program.ts";
import { simulate } from "./simulation.ts";
import { formatFailure } from "./summary.ts";

const SEEDS = 60;

Deno.test(`an upgrade loses no write, and ends at the newest level, seeds 1 to ${SEEDS}`, async () => {
  const program = await realProgram();
  const total = { stops: 0, elections: 0, operations: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const run = simulate(program, seed, { upgrade: true });
    if (run.violation !== null) {
      assert.fail(`\n${formatFailure(simulate(program, seed, { upgrade: true, trace: "last" }))}`);
    }
    for (const key of ["stops", "elections", "operations"] as const) total[key] += run[key];
  }
  assert.ok(total.stops > SEEDS / 2, `managers that went back have stopped: ${total.stops}`);
  assert.ok(total.elections > SEEDS * 3, `leaders are replaced: ${total.elections}`);
  assert.ok(total.operations > SEEDS * 50, `clients are served: ${total.operations}`);
});
