import assert from "node:assert/strict";
import { oneLine, visible } from "./visible.ts";

Deno.test("control characters except line ends and tabs do not reach a terminal", () => {
  assert.equal(
    visible("host2\u001b[2J\u009b31m\r\u007f ok\n\tünd 世界\n"),
    "host2\\u001b[2J\\u009b31m\\u000d\\u007f ok\n\tünd 世界\n",
  );
});

Deno.test("JSON stays valid and keeps its meaning", () => {
  const value = { error: "a\u009b\u007f\u001b\nb" };
  assert.deepEqual(JSON.parse(visible(JSON.stringify(value, null, 2))), value);
});

Deno.test("text cannot turn a line round, and one line has no rows or columns", () => {
  assert.equal(visible("a\u202eb\u2066c\u2028"), "a\\u202eb\\u2066c\\u2028");
  assert.equal(
    oneLine("0.1.0\r\nh9   manager\t\u202eyes\u0085\u3000ok"),
    "0.1.0 h9 manager yes ok",
  );
});
