import assert from "node:assert/strict";
import { LOG_LIMITS } from "../../protocol/mod.ts";
import { logReader } from "./log_reader.ts";
import { readLogFiles } from "./sources.ts";

async function tailOf(files, tail) {
  const stateDir = Deno.makeTempDirSync();
  for (const [name, text] of Object.entries(files)) {
    Deno.writeTextFileSync(`${stateDir}/${name}`, text);
  }
  return await logReader({ stateDir, runDir: stateDir }, readLogFiles)(tail)
    .finally(() => Deno.removeSync(stateDir, { recursive: true }));
}

Deno.test("a host sends its last lines across a rotation, without secrets or escapes", async () => {
  const files = { "agent.log.old": "one\ntwo\n", "agent.log": "AGTKN-1-a-b\x1b[2J\n" };
  assert.deepEqual(await tailOf(files, 2), {
    lines: ["two", "AGTKN-…\\u001b[2J"],
    truncated: false,
  });
});

Deno.test("a host bounds its log, whatever the leader asks for", async () => {
  const short = { "agent.log": "a\n".repeat(5000) };
  assert.equal((await tailOf(short, 1e9)).lines.length, LOG_LIMITS.lines);
  assert.equal((await tailOf(short, -1)).lines.length, 1);
  const { lines, truncated } = await tailOf({
    "agent.log": `${'"€'.repeat(1500)}\n`.repeat(99) + "end",
  }, 100);
  assert(truncated && lines.at(-1) === "end" && lines[0].length === LOG_LIMITS.lineLength);
  assert(new TextEncoder().encode(JSON.stringify(lines)).length <= LOG_LIMITS.bytes);
});

Deno.test("a line whose start was not read is left out", async () => {
  const files = { "agent.log": `password=${"x.".repeat(200_000)}\nend\n` };
  assert.deepEqual(await tailOf(files, 5), { lines: ["end"], truncated: true });
});

Deno.test("a host reads its log at most four times at once", async () => {
  const read = logReader({ stateDir: "/", runDir: "/" }, () => Promise.resolve({ text: "a" }));
  await assert.rejects(Promise.all([1, 2, 3, 4, 5].map(read)), /too many requests/);
  assert.deepEqual((await read(1)).lines, ["a"]);
});
