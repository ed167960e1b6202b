import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import fc from "fast-check";
import { command, flag, repeatedOption } from "../command.ts";
import { text } from "../options.ts";
import { readOptions } from "./read_options.ts";

const SAMPLE = command("sample", {
  parameters: {
    follow: { ...flag("--follow", "A switch."), short: "f" },
    publish: { ...repeatedOption("--publish", text("PORT"), "An option."), short: "p" },
  },
});
const OPTIONS = {
  follow: { type: "boolean", short: "f", multiple: true },
  publish: { type: "string", short: "p", multiple: true },
};
const WORDS = [
  ...["--follow", "--follow=", "--follow=1", "--foll", "-f", "-ff", "-fx", "-x"],
  ...["--publish", "--publish=", "--publish=a=b", "--publish=-1", "--publish=a\nb", "--p"],
  ...["-p", "-p80", "-p=80", "-p-1", "-fp", "-fp80", "-pf", "--", "-", "", "80", "a=b", "--="],
];

Deno.test("options are read and refused as by parseArgs of Node", () => {
  const outcomes = new Set();
  const lines = fc.array(fc.constantFrom(...WORDS), { maxLength: 4 });
  fc.assert(
    fc.property(lines, (args) => {
      let expected;
      try {
        expected = parseArgs({ args, options: OPTIONS, allowPositionals: true });
      } catch {
        outcomes.add("refused");
        return assert.throws(() => readOptions(SAMPLE, "agent sample", args), SyntaxError);
      }
      outcomes.add("read");
      const { values, words } = readOptions(SAMPLE, "agent sample", args);
      assert.deepEqual([values.get("follow")?.length, values.get("publish"), words], [
        expected.values.follow?.length,
        expected.values.publish,
        expected.positionals,
      ]);
    }),
    { numRuns: 3000 },
  );
  assert.equal(outcomes.size, 2);
});

Deno.test("a long option cannot follow a switch in the same word", () => {
  assert.throws(() => readOptions(SAMPLE, "agent sample", ["-f-follow"]), /`-f` takes no value/);
});
