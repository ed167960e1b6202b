import assert from "node:assert/strict";
import { Progress, runName } from "./progress.ts";
import { RunDirectory } from "./run_directory.ts";

Deno.test("a run that goes on keeps its failures, and a new run begins with nothing", () => {
  using directory = new RunDirectory("agent-progress");
  const open = (continues) => new Progress(`${directory.path}/runs/one.json`, { continues });
  const failure = { passed: 2, failed: 1, cases: 0, seconds: 3, details: "lost" };
  open(false).add("e2e join", failure);
  assert.deepEqual(open(true).outcomeOf("e2e join"), failure);
  assert.equal(open(true).outcomeOf("e2e exec"), undefined);
  assert.equal(open(false).outcomeOf("e2e join"), undefined);
});

Deno.test("a changed file or argument makes a different run", () => {
  using directory = new RunDirectory("agent-progress");
  const path = `${directory.path}/a.ts`;
  const nameOf = (settings, text) => {
    Deno.writeTextFileSync(path, text);
    return runName(settings, [path]);
  };
  assert.equal(nameOf("all", "a"), nameOf("all", "a"));
  assert.notEqual(nameOf("all", "a"), nameOf("all", "b"));
  assert.notEqual(nameOf("all", "a"), nameOf("e2e", "a"));
});
