import assert from "node:assert/strict";
import { pause } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import { passingProbes, ProbeWatch } from "./probe_watch.ts";

const PROBES = ["dns", "peer", "attach"].map((kind) => ({ kind, network: "shop" }));

/** Probes that take as long as `takesMs` says. */
function setScene(takesMs) {
  const [clock, runs] = [new HandClock(), []];
  const run = async ({ kind }, signal) => {
    runs.push(kind);
    await pause(clock, takesMs[kind] ?? 0, signal);
    if (signal.aborted) throw new Error("no reply");
  };
  const pass = async (seconds) => {
    while (seconds-- > 0) {
      clock.pass(1000);
      await new Promise(setImmediate);
    }
  };
  return { clock, run, runs, pass };
}

Deno.test("a probe that the old program fails is left out of the trial", async () => {
  const scene = setScene({ peer: Infinity });
  const passing = passingProbes(PROBES, scene, () => {});
  await scene.pass(11);
  assert.deepEqual((await passing).map(({ kind }) => kind), ["dns", "attach"]);
});

Deno.test("a trial waits for a slow attachment, makes only one, and repeats the other probes", async () => {
  const takesMs = { attach: 45_000 };
  const scene = setScene(takesMs);
  const watch = new ProbeWatch(PROBES, scene);
  watch.start();
  watch.start();
  await scene.pass(2);
  assert.deepEqual([...watch.failures.keys()], ["attach shop"]);
  takesMs.dns = takesMs.peer = Infinity;
  await scene.pass(70);
  assert.deepEqual([...watch.failures.values()], [
    { kind: "failed", reason: "The new program did not resolve names on shop: no reply" },
    { kind: "doubtful", reason: "The new program did not reach other hosts on shop: no reply" },
  ]);
  assert.equal(scene.runs.filter((kind) => kind === "attach").length, 1);
  await watch.close();
  assert.equal(scene.clock.timers, 0);
});
