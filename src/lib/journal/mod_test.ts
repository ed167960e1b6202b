import assert from "node:assert/strict";
import { withPriority } from "./mod.ts";

Deno.test("each line of a text gets the priority of syslog(3)", () => {
  assert.equal(withPriority("warn", "one\n"), "<4>one\n");
  assert.equal(
    withPriority("error", "one\n    at two\u2028three\n"),
    "<3>one\n<3>    at two\u2028three\n",
  );
});
