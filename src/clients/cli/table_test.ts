import assert from "node:assert/strict";
import { formatFacts, formatLabels, formatTable } from "./table.ts";

Deno.test("columns are as wide as their widest cell", () => {
  assert.equal(
    formatTable(["ID", "NAME", "IP"], [["1", "web", "10.64.0.2"], ["22222", "-", ""]]),
    "ID     NAME  IP\n" +
      "1      web   10.64.0.2\n" +
      "22222  -\n",
  );
});

Deno.test("a table without rows has its headings", () => {
  assert.equal(formatTable(["ID", "NAME"], []), "ID  NAME\n");
});

Deno.test("facts have two columns", () => {
  assert.equal(formatFacts([["Id", "1"], ["Role", "worker"]]), "Id    1\nRole  worker\n");
});

Deno.test("labels are pairs, and no labels are a dash", () => {
  assert.equal(formatLabels({ zone: "a", tier: "" }), "zone=a,tier=");
  assert.equal(formatLabels({}), "-");
});

Deno.test("no text draws a row, a column or a second label", () => {
  assert.equal(
    formatLabels({ n: "a\nFAKE  host9", zone: "a,rack=b" }),
    'n="a\\nFAKE  host9",zone="a,rack=b"',
  );
  assert.equal(formatTable(["VERSION"], [["1\nFAKE\thost9"]]), "VERSION\n1\\nFAKE\\thost9\n");
  assert.equal(formatFacts([["Gateway", "no\nAlive  yes"]]), "Gateway  no\\nAlive  yes\n");
});
