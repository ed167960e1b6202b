import assert from "node:assert/strict";
import fc from "fast-check";
import { visible } from "../../base/mod.ts";
import { formatSpecFile, parseSpecFile, specFileSchema } from "./mod.ts";

const SHOP = "networks:\n  - name: shop\n";

Deno.test("a file is read as people save it", () => {
  const text =
    "networks:\n  - name: no\n    spare: 2\n    labels: {v: 1.10, 007: true, on: 0x1F}\n  - name: 1e3\n";
  const networks = [{ name: "no", spare: 2, labels: { v: "1.10", "007": "true", on: "0x1F" } }, {
    name: "1e3",
  }];
  for (
    const saved of [
      text,
      `\ufeff${text.replaceAll("\n", "\r\n")}`,
      `%YAML 1.1\n---\n${text}---\n`,
      JSON.stringify({ networks }, null, "\t"),
    ]
  ) {
    assert.deepEqual(parseSpecFile(saved).networks, networks);
  }
});

Deno.test("a list may be closed below the name of its field, and a bracket in a text stays as it is", () => {
  const { networks } = parseSpecFile(
    `${SHOP}    labels:\n      a: |\n        ]\n    rules: [\n      {from:\ta, to: b}\n    ]\n`,
  );
  assert.deepEqual([networks[0].labels, networks[0].rules.length], [{ a: "]\n" }, 1]);
});

Deno.test("networks can share fields by an anchor", () => {
  const { networks } = parseSpecFile(
    "networks:\n- &a {name: a, defaultAction: deny}\n- {name: b, <<: *a}",
  );
  assert.deepEqual(networks[1], { name: "b", defaultAction: "deny" });
});

const laughs = Array.from(
  { length: 9 },
  (_, at) => `a${at + 1}: &a${at + 1} [${Array(9).fill(`*a${at}`)}]`,
);
const PORT = "services: [{name: w, ports: [{port: 80}], published: [{hostPort: 80, port: 80}]}]";

for (
  const [text, line, message] of [
    ["# nothing\n", null, /The file is empty/],
    ["set:\u00a0a", 1, /non-standard space/],
    ["```yaml", 1, /Markdown/],
    ["// note\n{}", 1, /Comments must start with #/],
    ["- name: shop", 1, /must have a "networks"/],
    [`${SHOP}    encryptd: true`, 3, /"encryptd" is not known/],
    [`${SHOP}    encrypted: yes`, 3, /must be true or false/],
    [`${SHOP}    rules:\n`, 3, /"rules" has no value/],
    [`${SHOP}    rules:\n    - {from: a, to: b, ports: [53/udp]}`, 4, /"protocol" to choose/],
    [`${SHOP}    spare: 1\n    spare: 2`, 4, /given twice/],
    [`${SHOP}\tspare: 1`, 3, /not valid YAML/],
    [`${SHOP}    labels: {a: !env B}`, 3, /tag/],
    [`${SHOP}    labels: *none`, 3, /anchor that has not been defined.* in quotes/],
    [`${SHOP}    labels: {a: M\ufffdnchen}`, 3, /not UTF-8/],
    [`${SHOP}---\n${SHOP}`, 5, /shop is also in line 2/],
    [`set: a\n${SHOP}---\nnetworks: []`, 5, /the same "set"/],
    [`${SHOP}    <<: {spare: 1}\n    <<: {spare: 2}`, 4, /<< is given twice/],
    [`${SHOP}    rules:\n    - from: a\n      ports:\n      # - 1`, 5, /Specify a port/],
    [`${SHOP}  - name: shop`, 3, /network shop is also in line 2/],
    [
      `${SHOP}    subnet: 10.1.0.0/16\n    subnet6: fd00::/64\n  - {name: b, routes: [{prefix: 10.1.2.0/24, node: h}]}`,
      5,
      /overlaps 10.1.0.0.16 in line 3/,
    ],
    [`${SHOP}    ${PORT}\n  - {name: b, ${PORT}}`, 4, /port 80.tcp is also in line 3/],
    ["[".repeat(1_000_000), 1, /nested more than 20/],
    ["networks: &a [*a]", 1, /levels deep/],
    [`a0: &a0 x\n${laughs.join("\n")}`, null, /after expanding aliases/],
  ] as const
) {
  Deno.test(`a file is refused with its line: ${message.source}`, () => {
    assert.throws(() => parseSpecFile(text), { name: "SpecFileError", line, message });
  });
}

Deno.test("any label is read as it was printed", () => {
  const unit = fc.constantFrom(
    ..."a1.:#-'\"\\ \t\n\r\0\x7f\x85\xa0\u2028\u202e\ufeff\ufffd,[{&*~",
    "<<",
    "null",
    "no",
  );
  const text = fc.string({ unit, minLength: 1, maxLength: 3 });
  fc.assert(
    fc.property(text, text, (key, value) => {
      const labels = { [key]: value };
      const networks = [{
        name: "null",
        labels,
        rules: [{ from: "a", to: "fd00::/64", nodeLabels: labels }],
      }];
      assert.deepEqual(parseSpecFile(visible(formatSpecFile({ networks }))).networks, networks);
    }),
    { seed: 1, numRuns: 300 },
  );
});

Deno.test("the schema for editors is closed, described, and has all that it refers to", async () => {
  const schema = await specFileSchema();
  assert.equal(schema.$defs.NetworkSpec.additionalProperties, false);
  assert.equal(schema.$defs.NetworkSpec.properties.rules.description, "All its rules.");
  for (const [, target] of JSON.stringify(schema).matchAll(/"\$ref":"([^"]+)"/g)) {
    assert(target.replace("#/$defs/", "") in schema.$defs, target);
  }
});
