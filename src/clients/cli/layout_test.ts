import assert from "node:assert/strict";
import { formatNotices } from "./commands/host/notice_text.ts";
import { formatError } from "./layout.ts";
import { main } from "./main.ts";
import { formatFacts } from "./table.ts";
import { portsOf } from "./testing/machine.ts";

const MESSAGE = "No route to 10.0.0.1. Add one. Then run `agent node ls` again. Details: ENOENT";

Deno.test("on a terminal, the problem, the fix and the details each start a line", () => {
  assert.deepEqual(formatError(MESSAGE, 36).split("\n"), [
    "agent: No route to 10.0.0.1.",
    "       Add one. Then run",
    "       `agent node ls` again.",
    "       Details: ENOENT",
    "",
  ]);
});

Deno.test("a single sentence, quoted text and a stack trace are not split", () => {
  for (const text of ["", "Failed.", 'No network "a. B"', "A bug. Here\n    at main.ts:1"]) {
    assert.equal(formatError(text, 80), `agent: ${text}\n`);
  }
});

Deno.test("an error is wrapped only if stderr itself is a terminal", async () => {
  for (const stream of ["stdout", "stderr"]) {
    const { ports, said } = portsOf({});
    ports.process[stream].columns = 30;
    await main(["no-such-command"], ports);
    assert.equal(said.stderr.trimEnd().includes("\n"), stream === "stderr", said.stderr);
  }
});

Deno.test("a notice is one line in a pipe, and its command is never wrapped", () => {
  const command = "ssh host1 agent network update shop --grow";
  const notices = [{ tone: "bad", title: "shop is full", text: "Nothing can start.", command }];
  assert.equal(formatNotices(notices), `\n✗ shop is full: Nothing can start. → ${command}\n`);
  assert.equal(
    formatNotices(notices, 16),
    `\n✗ shop is full\n  Nothing can\n  start.\n  → ${command}\n`,
  );
});

Deno.test("a long fact wraps within its column", () => {
  assert.equal(formatFacts([["Role", "one two three"]], 14), "Role  one two\n      three\n");
});
