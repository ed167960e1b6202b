import assert from "node:assert/strict";
import { waitFor } from "../../tests/lab/cluster/wait.ts";

Deno.test("a wait refuses a count of zero, which would otherwise end it too early", async () => {
  await assert.rejects(waitFor("a node", () => [].length), /returned 0. Compare the count/);
  assert.equal(await waitFor("a term", () => 7), 7);
});
