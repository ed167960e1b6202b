import assert from "node:assert/strict";
import { refusesCleartext, SWITCHOVER_STEPS } from "./steps.ts";

Deno.test("a network with keys refuses cleartext, in a switchover from the step close on", () => {
  assert.deepEqual(
    SWITCHOVER_STEPS.filter((step) => refusesCleartext({ keys: {}, switchover: { step } })),
    ["close", "return", "done"],
  );
  assert.equal(refusesCleartext({ keys: {} }), true);
  assert.equal(refusesCleartext({ keys: null }), false);
});
