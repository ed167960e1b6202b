import assert from "node:assert/strict";
import { features } from "../guests/kernel_probe.ts";
import { setUpWithin } from "./budget.ts";
import { variationIn } from "./records.ts";
import { leftOutOfPlan, planStale, trackedJobs } from "./stale.ts";
import { allTestFiles } from "./test_files.ts";
import { hasTime, secondsOf } from "./times.ts";

const job = (name, seconds, more) => ({ name, seconds, place: "host", isInCi: false, ...more });

/** Ten minutes on two CPUs, at the commit `2027 c`. */
function plan(jobs, passes = {}, since) {
  const options = { since, commit: "2027 c", minutes: 10, cpuCount: 2 };
  return planStale(jobs, { ...options, passes: new Map(Object.entries(passes)) });
}

const verdicts = (...args) => plan(...args).map(({ name, verdict }) => `${name}: ${verdict}`);

Deno.test("jobs that never passed come first, those outside CI before the others, and then the oldest", () => {
  const jobs = ["now", "new", "old", "ci", "never"].map((name) =>
    job(name, 9, { isInCi: name === "ci" })
  );
  assert.deepEqual(
    verdicts(jobs, { now: "2027 c", new: "2026 a", old: "2025 b" }),
    ["never: run", "ci: run", "old: run", "new: run", "now: current"],
  );
});

Deno.test("--since leaves out the jobs that have passed at that commit or later", () => {
  const jobs = ["never", "before", "at", "after"].map((name) => job(name, 9));
  assert.deepEqual(
    verdicts(jobs, { before: "2024 z", at: "2025 b", after: "2026 a" }, "2025 b"),
    ["never: run", "before: run", "at: current", "after: current"],
  );
});

Deno.test("a budget has room for two jobs per CPU, or one guest, or one exclusive job", () => {
  const counts = ["host", "guest", "whole-host"].map((place) =>
    plan([..."abcdef"].map((name) => job(name, 300, { place })))
      .filter(({ verdict }) => verdict === "run").length
  );
  assert.deepEqual(counts, [4, 2, 1]);
});

Deno.test("a job that can never fit holds up no other, and is named with the budget that it needs", () => {
  const jobs = [job("long", 1500), job("short", 5)];
  assert.deepEqual(verdicts(jobs), ["long: too long", "short: run"]);
  assert.deepEqual(leftOutOfPlan(plan(jobs)), ["Too long for this budget: long. Use --stale 30."]);
});

Deno.test("every test file is tracked, under a name that does not depend on the kernel", () => {
  const choice = { files: allTestFiles(), checks: [], includes: () => true };
  const jobs = trackedJobs(choice);
  const names = (jobs) => new Set(jobs.map(({ name }) => name));
  assert.equal(names(jobs).size, jobs.length);
  assert.deepEqual(names(trackedJobs(choice, new Set(features))), names(jobs));
  const paths = jobs.flatMap(({ parts }) => parts.map((part) => part.split(", ")[0]));
  assert.deepEqual(new Set(paths), new Set(choice.files.map(({ path }) => path)));
});

Deno.test("each kernel is planned with its own time, and not with that of all kernels", () => {
  const files = allTestFiles().filter(({ path }) => path.startsWith("tests/kernels/"));
  const jobs = trackedJobs({ files, checks: [], includes: () => true });
  assert.ok(jobs.length > 1);
  assert.deepEqual(jobs.filter(({ name }) => !hasTime(name)), []);
  assert.deepEqual(jobs.map(({ seconds }) => seconds), jobs.map(({ name }) => secondsOf(name)));
});

Deno.test("a run of a different program, or of a part of a file, is not the usual one", () => {
  const usual = { AGENT_FORM: "self-extracting", AGENT_CACHE: "/cache", AGENT_DIST: "/dist" };
  assert.equal(variationIn(usual), undefined);
  for (const name of ["AGENT", "AGENT_FORM", "PARTS", "WALK_STEPS", "PATHS_SEEDS"]) {
    assert.equal(variationIn({ ...usual, [name]: "other" }), name);
  }
});

Deno.test("the budget also limits the setup", async () => {
  const budget = new AbortController();
  const setup = setUpWithin(budget, new Promise(() => {}));
  budget.abort();
  await assert.rejects(setup, /time ran out during setup/);
});
