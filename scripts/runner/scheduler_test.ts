import assert from "node:assert/strict";
import { schedule } from "./scheduler.ts";

for (const cpus of [[0], [0, 1], [2, 3, 4, 5]]) {
  Deno.test(`on ${cpus.length} CPUs, each job runs once, and shares only what it may`, async () => {
    const places = ["whole-host", "guest", "host", "host", "host"];
    const jobs = Array.from({ length: 20 }, (_, id) => ({ id, place: places[id % 5] }));
    const running = new Set();
    const begun = [];
    await schedule(jobs, cpus, async (job, cpu) => {
      const own = { ...job, cpu };
      const all = [...running.add(own)];
      const here = all.filter((one) => one.cpu === cpu);
      assert(here.length <= (here.some(({ place }) => place === "guest") ? 1 : 2));
      assert(all.length === 1 || all.every(({ place }) => place !== "whole-host"));
      begun.push(job);
      await new Promise((resolve) => setTimeout(resolve, job.id % 3));
      running.delete(own);
    });
    const byPlace = (list) => Map.groupBy(list, ({ place }) => place);
    assert.deepEqual(byPlace(begun), byPlace(jobs));
  });
}

Deno.test("a batch job runs in the background until its CPU has nothing else to do", async () => {
  const batch = (name) => ({ name, place: "host", isBatch: true });
  const jobs = [batch("lint"), batch("sim"), { name: "lab", place: "host" }];
  const events = [];
  await schedule(jobs, [0], async ({ name }, _cpu, backgroundUntil) => {
    events.push(backgroundUntil ? `${name} in the background` : name);
    if (backgroundUntil) await new Promise((resolve) => backgroundUntil.onabort = resolve);
  });
  assert.deepEqual(events, ["lab", "lint in the background", "sim"]);
});
