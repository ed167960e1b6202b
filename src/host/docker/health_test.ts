import assert from "node:assert/strict";
import { isStopSignal } from "./health.ts";

Deno.test("only TERM, KILL and the container's own stop signal tell it to stop", () => {
  const stopping = (own?: string) =>
    [1, 3, 9, 10, 15, 37].filter((signal) => isStopSignal(signal, own));
  assert.deepEqual(stopping(), [9, 15]);
  for (const own of ["SIGQUIT", "quit", "3"]) assert.deepEqual(stopping(own), [3, 9, 15]);
  assert.deepEqual(stopping("SIGRTMIN+3"), [9, 15, 37]);
});
