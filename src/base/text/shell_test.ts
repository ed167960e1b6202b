import assert from "node:assert/strict";
import { shellQuote } from "./shell.ts";

Deno.test("a shell reads each quoted text as one unchanged word", () => {
  const words = ["", "a b", "it's", "''", '"$HOME"', "`echo x`", "a\\", "a\nb", "*", "~", "$&"];
  const args = ["-c", `printf '%s|' ${words.map(shellQuote).join(" ")}`];
  const { stdout } = new Deno.Command("/bin/sh", { args }).outputSync();
  assert.equal(new TextDecoder().decode(stdout), `${words.join("|")}|`);
});
