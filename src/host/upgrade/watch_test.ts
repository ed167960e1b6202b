import assert from "node:assert/strict";
import { CandidateProcess } from "./candidate_process.ts";
import { withLastLines } from "./last_lines.ts";
import { watchCandidate } from "./watch.ts";

/** The verdict on a program that is this shell script. `oomKills` stands in for the kernel's counter. */
async function verdictOn(script, { isStopped = false, oomKills = () => 0 } = {}) {
  const path = Deno.makeTempFileSync();
  Deno.writeTextFileSync(path, `#!/bin/sh\nread -r begin\n${script}\n`);
  Deno.chmodSync(path, 0o700);
  const child = new CandidateProcess(path, "rollout", oomKills);
  child.begin("now");
  await child.ended;
  Deno.removeSync(path);
  return await watchCandidate({}, { trial: {}, child, isStopped: () => isStopped });
}

Deno.test("a failed trial carries the program's last lines", async () => {
  assert.deepEqual(await verdictOn("echo no such modem >&2; exit 3"), {
    kind: "failed",
    reason: "The new program ended with status 3. Last output: no such modem",
  });
});

Deno.test("running out of memory fails a trial, even though systemd then stops the judge", async () => {
  let kills = 0;
  const script = '[ "$(cat /proc/$$/oom_score_adj)" = 1000 ] && kill -KILL $$';
  const scene = { isStopped: true, oomKills: () => kills++ };
  assert.deepEqual(await verdictOn(script, scene), {
    kind: "failed",
    reason: "The new program ran out of memory",
  });
  assert.equal((await verdictOn("exit 0", scene)).kind, "withdrawn");
  assert.equal((await verdictOn(script, { isStopped: true })).kind, "withdrawn");
});

Deno.test("the last lines show the error, without stack frames, routine entries or secrets", () => {
  const entry = (level, message) => JSON.stringify({ time: "", level, message, port: 53 });
  const output = [
    entry("warn", "Cannot listen"),
    entry("info", "Started"),
    "\x1b[31merror\x1b[0m: Uncaught TypeError: AGTKN-1-abc-def",
    "      ^",
    ...Array(20).fill("    at run (file:///main.js:1:2)"),
  ].join("\n");
  assert.equal(
    withLastLines("It ended", output),
    "It ended. Last output: Cannot listen port=53 | error: Uncaught TypeError: AGTKN-…",
  );
  assert.equal(withLastLines("It ended", "long line ".repeat(99)).length, 500);
});
