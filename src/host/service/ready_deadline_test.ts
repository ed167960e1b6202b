import assert from "node:assert/strict";
import { readyDeadlineMs } from "./ready_deadline.ts";

Deno.test("a command waits 30 s for its agent, and longer on a host that was slow for the command itself", () => {
  assert.deepEqual([400, 1_500, 40_000].map((ms) => readyDeadlineMs(ms)), [
    30_000,
    30_000,
    800_000,
  ]);
  assert(readyDeadlineMs() >= 30_000);
});
