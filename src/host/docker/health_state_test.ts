import assert from "node:assert/strict";
import { stateAfter } from "./health.ts";

Deno.test("a dockerd that restores a container does not make it start again", () => {
  const StartedAt = "2026-01-01T10:00:00.5Z";
  const after = (before, ...Log) =>
    stateAfter(before, { StartedAt, Health: { Status: "starting", Log } });
  assert.deepEqual(["ready", "unhealthy", "starting", undefined].map((one) => after(one)), [
    "ready",
    "unhealthy",
    "starting",
    "starting",
  ]);
  // An agent that has restarted meanwhile goes by the last probe of this run.
  assert.equal(after(undefined, { Start: "2026-01-01T12:00:30+02:00", ExitCode: 0 }), "ready");
  assert.equal(after(undefined, { Start: "2026-01-01T10:00:30Z", ExitCode: 1 }), "starting");
  assert.equal(after(undefined, { Start: "2026-01-01T09:59:00Z", ExitCode: 0 }), "starting");
});
