import assert from "node:assert/strict";
import fc from "fast-check";
import type { RuleView } from "../../../../protocol/schema/mod.ts";
import { formatRuleFile, parseRuleFile, RuleFileError } from "./rule_file.ts";

const FILE = "default deny\n\nallow from web to db port 80/tcp,8000-8100/tcp node host1,host2\n";

Deno.test("a file of rules means the same as people save and type it", () => {
  const expected = {
    defaultAction: "deny",
    rules: [{
      from: "web",
      to: "db",
      protocol: "tcp",
      ports: [{ first: 80, last: 80 }, { first: 8000, last: 8100 }],
      nodes: ["host1", "host2"],
    }],
    lines: [3],
  };
  for (
    const text of [
      FILE,
      FILE.trimEnd(),
      `\ufeff${FILE.replaceAll("\n", "\r\n")}`,
      FILE.replaceAll("\n", "\r"),
      FILE.replaceAll(" ", "\t").replaceAll("\n", "  \n"),
      FILE.replaceAll(" ", "\u00a0").replace("-", "\u2013"),
      FILE.replaceAll("\n", " # it's a \"comment\n"),
      FILE.replaceAll(",", ", ").replaceAll("/tcp", ""),
      FILE.replaceAll(",", " , ").replaceAll("tcp", "TCP").replace("allow from", "Allow FROM"),
      "default deny\n\nallow to db port 80,8000-8100 from web node host1,host2",
      "default deny\n\nallow --to db --from web --port 80 --port 8000-8100 --node host1 --node host2",
    ]
  ) assert.deepEqual(parseRuleFile(text), expected, JSON.stringify(text));
});

Deno.test("a port of each protocol makes two rules of one line", () => {
  const { rules, lines } = parseRuleFile("allow from any to dns port 53/udp,53/tcp");
  assert.deepEqual([rules.map(({ protocol }) => protocol), lines], [["udp", "tcp"], [1, 1]]);
});

Deno.test("a wrong line is named, with its cause", () => {
  for (
    const [line, why] of [
      ["allow from web to db port 0", /not in the range 1 to 65535/],
      ["allow from web to db port 65536", /not in the range 1 to 65535/],
      ["allow from web to db port 90-80", /lower port must come first/],
      ["allow from web to db port 80 443", /"443" is not one of from, to/],
      ["allow from web to db port 80,", /is not a port/],
      ["allow from web to db port 53,5353/udp", /is ambiguous/],
      ["allow from web to db port 53/udp protocol tcp", /not match the protocol tcp/],
      ["allow from web to db port 53 protocol icmp", /has no ports/],
      ["allow from web to db ports 80", /Did you mean port\?/],
      ["allow from web to db port", /`port` needs a value/],
      ["allow from web to db node # host1", /`node` needs a value/],
      ['allow from web to db node ""', /is missing a hostname/],
      ["allow from web to db to cache", /more than once/],
      ["allow from web, job to db", /a separate rule for each name/],
      ["allow from web port 80", /needs `from` and `to`/],
      ["allow from \u201cweb\u201d to db", /straight double quotes/],
      ["allow from web to db node-label a=1 node-label a=2", /one value for "a"/],
      ["allow from web to db node-label zone=Z\ufffdrich", /not UTF-8/],
      ["allow from web port 1024-65535 to db port 5432", /only the destination port/],
      ["allow to db from web PORT 80", /only the destination port/],
      ["allow from web node host1 to db node host2", /`node` applies to both ends/],
      ["allow to db node-label a=1 from web", /`node-label` applies to both ends/],
      ['{"default":"deny"}', /^{"default":"deny"} looks like JSON/],
      ['allow from ["web"] to db', /looks like JSON/],
      ["deny from web to db", /Rules can only allow/],
      ["default allow", /An earlier line already sets `default deny`/],
      ["<<<<<<< HEAD", /merge conflict/],
      ["web,db,5432", /A line must start with/],
    ] as const
  ) {
    assert.throws(() => parseRuleFile(`${FILE}${line}\n`), { line: 4, message: why }, line);
  }
});

Deno.test("an empty file removes no rules", () => {
  for (const text of ["", "\r\n", "# nothing\n"]) {
    assert.throws(() => parseRuleFile(text), RuleFileError);
  }
  assert.deepEqual(parseRuleFile("default deny").rules, []);
});

Deno.test("an export has one order, and any label in it is read again", () => {
  const rule = (from: string, nodeLabels = {}): RuleView => {
    return {
      id: from,
      from,
      to: "db",
      protocol: "any",
      ports: [],
      nodes: [],
      nodeLabels,
      warnings: [],
    };
  };
  const exported = (...items: RuleView[]) => formatRuleFile({ defaultAction: "count", items });
  assert.equal(exported(rule("web"), rule("job")), exported(rule("job"), rule("web")));
  const text = fc.string({ unit: fc.constantFrom(...'a,#" \\\n=\u200b\ufffd\u2028\u00e9') });
  fc.assert(fc.property(text, (value) => {
    const [read] = parseRuleFile(exported(rule("web", { zone: value, zz: "b" }))).rules;
    assert.deepEqual(read?.nodeLabels, { zone: value, zz: "b" });
  }));
});
