import assert from "node:assert/strict";
import { realProgram } from "./program.ts";
import { testSeeds } from "./seed_tests.ts";
import { simulate } from "./simulation.ts";

const program = await realProgram();

// `many_seeds_test.ts` goes on from there.
testSeeds(program, 1, 50);

Deno.test("the same seed gives the same run", () => {
  const [once, again] = [7, 7].map((seed) => simulate(program, seed, { trace: "last" }));
  assert.deepEqual(once, again);
  assert.notDeepEqual(once, simulate(program, 8, { trace: "last" }));
});

Deno.test("there are faults, and requests are answered in spite of them", () => {
  const runs = Array.from({ length: 20 }, (_, at) => simulate(program, at + 1));
  const sum = (of: (run: typeof runs[number]) => number) =>
    runs.reduce((total, run) => total + of(run), 0);
  assert.ok(sum((run) => run.operations) > 20 * 100, "clients are served");
  assert.ok(sum((run) => run.elections) > 20 * 2, "leaders are replaced");
  assert.ok(sum((run) => run.changes) > 10, "members come and go");
  const kinds = new Set(runs.flatMap((run) => [...run.faults.keys()]));
  assert.ok(kinds.size > 15, `faults are of many kinds: ${[...kinds].join(", ")}`);
});
