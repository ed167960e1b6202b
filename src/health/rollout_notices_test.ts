import assert from "node:assert/strict";
import { progressOf } from "./rollout_notices.ts";

Deno.test("a rollout without hosts is not called done", () => {
  const progress = (state) => progressOf({ version: "0.7.0", state, wave: 0, hosts: [] });
  assert.equal(progress("running"), "The rollout of 0.7.0 currently has no hosts to upgrade.");
  assert.equal(progress("paused"), "The rollout of 0.7.0 is paused.");
});
