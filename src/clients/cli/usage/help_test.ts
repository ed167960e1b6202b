import assert from "node:assert/strict";
import { commands } from "../commands.ts";
import { logLevel } from "../options.ts";
import { formatHelp } from "./help.ts";

function pagesOf(command, words) {
  return [
    { command, words, page: formatHelp(command, words, 80) },
    ...command.commands.flatMap((one) => pagesOf(one, `${words} ${one.name}`)),
  ];
}

const PAGES = pagesOf(commands, "agent");
const textOf = (words) => PAGES.find((one) => one.words === words).page.replace(/\s+/g, " ");

Deno.test("every help page fits 80 columns, except for its examples", () => {
  assert(PAGES.length > 100);
  for (const { command, words, page } of PAGES) {
    const lines = page.split("\n").filter((line) => !command.examples.includes(line.trim()));
    assert.deepEqual(lines.filter(({ length }) => length > 80), [], words);
    assert.equal(formatHelp(command, words, Infinity), page, `${words}, in a pipe`);
  }
});

Deno.test("every help page leaves at least 45 columns for descriptions", () => {
  for (const { words, page } of PAGES) {
    const margins = page.split("Examples:")[0].match(/^ {2}.* {2}(?=\S)/gm);
    assert(margins.every(({ length }) => 80 - length >= 45), words);
  }
});

Deno.test("every help page has a one-line summary and one usage line", () => {
  for (const { words, page } of PAGES) assert.match(page, /^.*\nUsage: [^\n]*\n\n/, words);
  assert.match(textOf("agent exec"), /Usage: agent exec \[OPTIONS\] NETWORK CMD\.\.\. /);
});

Deno.test("each option starts a line, where scripts can find it", () => {
  for (const { command, words, page } of PAGES.slice(1)) {
    const declared = Object.values(command.parameters).filter((one) => one.option && one.brief);
    const listed = page.match(/(?<=^ {2}(-\w, )?)--[\w-]+/gm) ?? [];
    assert.deepEqual(listed.sort(), declared.map(({ option }) => option).sort(), words);
  }
});

Deno.test("help shows the parser's choices, defaults and repeatable options", () => {
  assert.match(textOf("agent service add"), / --affinity client-ip /);
  assert.match(
    textOf("agent run"),
    / --log-level error\|warn\|info\|debug [^.]* \(default: info\)\./,
  );
  assert.deepEqual([logLevel.read([]), logLevel.read(["warn"])], ["info", "warn"]);
  assert.match(textOf("agent node update"), / --rm-label KEY [^.]*\. Repeatable\./);
});

Deno.test("common options come last", () => {
  assert.match(textOf("agent network create"), / --json [^-]* --run-dir [^-]* Examples:/);
});
