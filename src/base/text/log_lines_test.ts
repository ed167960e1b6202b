import assert from "node:assert/strict";
import { parseLogLine, safeLogLine } from "./log_lines.ts";

const entryWith = (reason) => JSON.stringify({ time: "now", level: "warn", message: "No", reason });

Deno.test("a log line loses its secrets, and an entry stays readable", () => {
  for (
    const text of [
      ...["AGTKN", "AGTOP", "AGTBAK", "AGTKEY"].map((kind) => `bad token ${kind}-1-pin-hunter2`),
      "http://me:p@hunter2@proxy.example:3128/",
      "Proxy-Authorization: Basic hunter2==",
      '{"epoch":1,"secret":"a hunter2"}',
      '{ password: "hunter2" }',
      "password=hunter2",
      "-----BEGIN PRIVATE KEY-----\\nAAAA\\nhunter2\\n-----END PRIVATE KEY-----",
    ]
  ) {
    assert.doesNotMatch(safeLogLine(text), /hunter2/);
    assert.doesNotMatch(parseLogLine(safeLogLine(entryWith(text))).text, /hunter2/);
  }
  assert.equal(safeLogLine("MIGH".repeat(16)), "…");
});

Deno.test("a log line keeps ids, hashes and addresses, and cannot control a terminal", () => {
  const line = entryWith(
    `https://192.0.2.1:7443/v1/programs/${"ab".repeat(32)} refused the password`,
  );
  assert.equal(safeLogLine(line), line);
  assert.equal(safeLogLine("\x1b[1ma\x1b]0;b\x07\r\u009b"), "a\\u001b]0;b\\u0007\\u000d\\u009b");
  for (const other of ["null", "7", "{}", "error: x"]) assert.equal(parseLogLine(other), null);
});
