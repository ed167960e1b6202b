import assert from "node:assert/strict";
import { runLine } from "./testing/machine.ts";

Deno.test("an option that gets an empty file names that file", async () => {
  for (
    const line of [
      "ca rotate --external-cert /void --external-key /full",
      "ca rotate --external-cert /full --external-key /void",
      "join 192.0.2.1 --token-file /void",
      "login 192.0.2.1 --token-file /void",
      "rule apply shop /void",
    ]
  ) {
    for (const text of ["", " \r\n"]) {
      const { code, stderr } = await runLine(line, { files: { "/void": text, "/full": "text" } });
      assert.match(stderr, /\/void: (it|the file) is empty/i, line);
      assert.equal(code, 1, line);
    }
  }
});
