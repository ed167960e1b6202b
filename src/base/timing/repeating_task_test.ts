import assert from "node:assert/strict";
import { HandClock } from "../testing/clock.ts";
import { RepeatingTask } from "./repeating_task.ts";

/** A task of which a test ends each run. `runs` has the time at which each began. */
function setUp() {
  const clock = new HandClock();
  const runs: number[] = [];
  let end = () => {};
  const task = new RepeatingTask(clock, () => {
    runs.push(clock.monotonicMs());
    return new Promise<void>((resolve) => end = resolve);
  });
  const endRun = async () => {
    end();
    await new Promise((resolve) => setTimeout(resolve));
  };
  return { clock, task, runs, endRun };
}

Deno.test("runs never overlap: a run that is wanted meanwhile begins when the present one ends", async () => {
  const { task, runs, endRun } = setUp();
  void task.want();
  void task.want();
  void task.want();
  assert.equal(runs.length, 1);
  await endRun();
  assert.equal(runs.length, 2);
  await endRun();
  assert.equal(runs.length, 2);
});

Deno.test("a caller waits for a run that began after its call", async () => {
  const { task, endRun } = setUp();
  const ended: string[] = [];
  void task.want().then(() => ended.push("first"));
  void task.want().then(() => ended.push("second"));
  await endRun();
  assert.deepEqual(ended, ["first"]);
  await endRun();
  assert.deepEqual(ended, ["first", "second"]);
});

Deno.test("of several scheduled runs only the earliest takes place", async () => {
  const { clock, task, runs, endRun } = setUp();
  task.later(100);
  task.later(50);
  task.later(80);
  clock.pass(200);
  assert.deepEqual(runs, [50]);
  await endRun();
  assert.deepEqual([runs, clock.timers], [[50], 0]);
  task.later(100);
  void task.want();
  await endRun();
  assert.deepEqual([runs, clock.timers], [[50, 200], 0]);
});

Deno.test("a run that becomes due during a run begins after it", async () => {
  const { clock, task, runs, endRun } = setUp();
  void task.want();
  task.later(50);
  clock.pass(70);
  assert.deepEqual(runs, [0]);
  await endRun();
  assert.deepEqual(runs, [0, 70]);
});

Deno.test("work that does not wait keeps its interval", () => {
  const clock = new HandClock();
  const runs: number[] = [];
  const task = new RepeatingTask(clock, () => {
    runs.push(clock.monotonicMs());
    task.later(10);
  });
  task.later(10);
  clock.pass(35);
  assert.deepEqual(runs, [10, 20, 30]);
});

Deno.test("when closed during a run, that run ends as usual and no other begins", async () => {
  const { clock, task, runs, endRun } = setUp();
  const first = task.want();
  const second = task.want();
  task.later(10);
  task.close();
  await second;
  await endRun();
  await first;
  await task.want();
  task.later(10);
  assert.deepEqual([runs, clock.timers, task.isClosed], [[0], 0, true]);
});

Deno.test("tasks on the beat run together, whenever they began, and not twice for an early timer", () => {
  const clock = new HandClock();
  const runs: number[] = [];
  for (const afterMs of [300, 400, 299]) {
    clock.pass(afterMs);
    new RepeatingTask(clock, () => void runs.push(clock.monotonicMs())).onBeat(1_000);
  }
  clock.pass(5_000);
  assert.deepEqual(runs, [1_000, 1_000, 2_000]);
});
