import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { spawnScript } from "./testing/script.ts";

const MIB = 1024 * 1024;

/** Logs 20 MB in 1,000 numbered lines, in a new directory. `shell` redirects the process's outputs. */
async function logWith(shell, check, before = "") {
  const directory = Deno.makeTempDirSync();
  const script = `
    Deno.chdir(${JSON.stringify(directory)});
    const logger = sys.createLogger({ level: "info", files: { log: "log", oldLog: "old" } });
    ${before}
    for (let line = 0; line < 1000; line++) logger.info("x".repeat(20_000), { line });
    console.log(JSON.stringify({ line: 1000 }));
  `;
  try {
    const under = ["sh", "-c", `cd "$0"; ${shell}; cd "$OLDPWD"; exec "$@"`, directory];
    const { success } = await spawnScript(script, {}, under).output();
    assert(success);
    check((name) => `${directory}/${name}`);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

const linesOf = (path) =>
  Deno.readTextFileSync(path).trimEnd().split("\n").map((text) => JSON.parse(text).line);

Deno.test("a log is rotated at 8 MiB, and the two files have the newest lines without a gap", () =>
  logWith("exec >>log 2>&1", (at) => {
    assert.equal(Math.floor(Deno.statSync(at("old")).size / MIB), 8);
    assert(Deno.statSync(at("log")).size < 8 * MIB);
    assert.equal(Deno.statSync(at("log")).mode & 0o777, 0o600);
    const lines = [...linesOf(at("old")), ...linesOf(at("log"))];
    assert.deepEqual(lines, lines.map((_, index) => 1001 - lines.length + index));
  }));

Deno.test("a rotation leaves a stdout alone that goes elsewhere", () =>
  logWith("exec >out 2>log", (at) => {
    assert(existsSync(at("old")));
    assert.deepEqual(linesOf(at("out")), [1000]);
  }));

for (
  const [name, shell] of [
    ["a file that a person has chosen", "truncate -s 9M log; exec >>mine 2>&1"],
    ["the target of a symbolic link", "ln -s mine log; exec >>log 2>&1"],
  ]
) {
  Deno.test(`${name} is not rotated`, () =>
    logWith(shell, (at) => {
      assert.equal(linesOf(at("mine")).length, 1001);
      assert(!existsSync(at("old")));
    }));
}

Deno.test("without a free descriptor, the log goes on under its name", () =>
  logWith(
    "ulimit -n 256; exec >>log 2>&1",
    (at) => assert.equal(linesOf(at("log")).length, 1001),
    `globalThis.held = []; try { for (;;) held.push(Deno.openSync("log")); } catch {}`,
  ));

Deno.test("a new log does not overwrite what a different writer appends", () =>
  logWith(
    "truncate -s 9M log; exec >>log 2>&1",
    (at) => assert.deepEqual(linesOf(at("log")), [0, 1, 2]),
    `logger.info("own", { line: 0 });
    Deno.writeTextFileSync("log", '{"line":1}\\n', { append: true });
    logger.info("own", { line: 2 });
    Deno.exit();`,
  ));
