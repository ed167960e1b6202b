import assert from "node:assert/strict";
import { capture } from "./capture.ts";
import { doublings, timeoutOf } from "./times.ts";

const times = { brief: 2, usual: 118, kernels: 2500 };

Deno.test("a job's timeout grows with its recorded time, and is longest without one", () => {
  const timeouts = ["brief", "usual", "kernels", "new"].map((group) => timeoutOf(group, times));
  assert.deepEqual(timeouts, [610, 1190, 2400, 2400]);
});

Deno.test("a command is ended at its timeout, and its output says so", async () => {
  const limits = { signal: new AbortController().signal, timeoutSeconds: 0.1 };
  const { status, output } = await capture(["sleep", "60"], {}, limits);
  assert.notEqual(status, 0);
  assert.match(output, /timed out after 0.1 s/);
});

Deno.test("a doubled time is reported, unless the job is new or the difference is noise", () => {
  const measured = new Map(Object.entries({ brief: 7, usual: 372.2, kernels: 4999, new: 500 }));
  assert.deepEqual(doublings(measured, times), [
    "Time has doubled: usual took 373 s, up from 118 s.",
  ]);
});
