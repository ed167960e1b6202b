import assert from "node:assert/strict";
import { once } from "node:events";
import { Failures } from "./failures.ts";
import { runJobs } from "./run_jobs.ts";

const outcome = (failed) => ({ passed: 1, failed, cases: 0, seconds: 0, details: "" });
const passes = () => Promise.resolve(outcome(0));
const fails = () => Promise.resolve(outcome(1));
const hangs = ({ signal }) => once(signal, "abort").then(fails);

function job(title, run, place = "host") {
  return { title, name: title, parts: [title], place, needsGuest: place === "guest", run };
}

function withRunner(test) {
  const directory = Deno.makeTempDirSync();
  const failures = () => new Failures(`${directory}/runs/failed.json`);
  const run = async (prepared, options = {}) => {
    const reported = [];
    const { notRun, withoutGuest } = await runJobs(
      { setUpGuest: () => Promise.resolve(true), ...prepared },
      {
        cpus: [0, 1],
        work: directory,
        interruption: new AbortController().signal,
        failures: failures(),
        report: (title) => reported.push(title),
        ...options,
      },
    );
    const titles = (jobs) => jobs.map(({ title }) => title);
    return { reported, notRun: titles(notRun), withoutGuest: titles(withoutGuest) };
  };
  return test(run, () => Object.fromEntries(failures().read()))
    .finally(() => Deno.removeSync(directory, { recursive: true }));
}

Deno.test("a failure stays noted until its job has passed with all its tests", () =>
  withRunner(async (run, noted) => {
    const { reported } = await run({ jobs: [job("a", fails), job("b", passes), job("c", fails)] });
    assert.deepEqual(reported.sort(), ["a", "b", "c"]);
    await run({ jobs: [job("b", passes)] });
    await run({ jobs: [job("a", passes)] }, { isFiltered: true });
    assert.deepEqual(noted(), { a: "failed", c: "failed" });
    await run({ jobs: [job("a", passes), job("c", passes)] });
    assert.deepEqual(noted(), {});
  }));

Deno.test("--fail-fast ends the running jobs, starts no other, and notes both kinds as not run", () =>
  withRunner(async (run, noted) => {
    const last = job("last", () => assert.fail("it has started"), "whole-host");
    const jobs = [job("long", hangs), job("bad", fails), last];
    const { reported, notRun } = await run({ jobs }, { failsFast: true });
    assert.deepEqual([reported, notRun], [["bad"], ["long", "last"]]);
    assert.deepEqual(noted(), { bad: "failed", long: "not run", last: "not run" });
  }));

Deno.test("no test runs after a failed build, and the guest's setup ends", () =>
  withRunner(async (run, noted) => {
    const setUpGuest = (signal) => once(signal, "abort").then(() => false);
    const jobs = [job("a", passes), job("b", passes, "guest")];
    const ran = await run({ build: job("build", fails), jobs, setUpGuest });
    assert.deepEqual(ran, { reported: ["build"], notRun: ["a", "b"], withoutGuest: [] });
    assert.equal(noted().a, "not run");
  }));

Deno.test("an interruption is no failure", () =>
  withRunner(async (run, noted) => {
    const controller = new AbortController();
    const interrupts = () => Promise.resolve(controller.abort()).then(fails);
    await run({ jobs: [job("a", interrupts)] }, { interruption: controller.signal });
    assert.deepEqual(noted(), {});
  }));

for (const hasGuest of [true, false]) {
  Deno.test(`jobs run while the guest is set up, which ${hasGuest ? "works" : "fails"}`, () =>
    withRunner(async (run) => {
      const guest = Promise.withResolvers();
      const here = job("here", () => {
        setTimeout(() => guest.resolve(hasGuest));
        return passes();
      });
      const jobs = [job("there", passes, "guest"), here];
      const { reported, withoutGuest } = await run({ jobs, setUpGuest: () => guest.promise });
      const expected = hasGuest ? [["here", "there"], []] : [["here"], ["there"]];
      assert.deepEqual([reported, withoutGuest], expected);
    }));
}

Deno.test("only a job that has passed with all its tests is credited", () =>
  withRunner(async (run) => {
    const credited = [];
    const options = { passes: { note: (parts) => credited.push(...parts) } };
    await run({ jobs: [job("a", fails), job("b", passes)] }, options);
    await run({ jobs: [job("c", passes)] }, { ...options, isFiltered: true });
    assert.deepEqual(credited, ["b"]);
  }));

Deno.test("a budget stops running jobs and starts none that cannot finish, and neither has failed", () =>
  withRunner(async (run, noted) => {
    const timeUp = new AbortController();
    let seconds = 1000;
    const long = job("long", (setting) => {
      seconds = 1;
      setTimeout(() => timeUp.abort());
      return hangs(setting);
    });
    const late = job("late", () => assert.fail("it has started"));
    const jobs = [long, late, job("exclusive", passes, "whole-host")];
    const budget = { signal: timeUp.signal, remainingSeconds: () => seconds };
    const { reported, notRun } = await run({ jobs }, { budget });
    assert.deepEqual([reported, notRun, noted()], [["exclusive"], ["long", "late"], {}]);
  }));
