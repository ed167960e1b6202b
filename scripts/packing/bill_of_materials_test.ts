import assert from "node:assert/strict";
import { formatBillOfMaterials } from "./bill_of_materials.ts";

Deno.test("the bill of materials has each package once, and says what it leaves out", () => {
  const localPath = Deno.makeTempDirSync();
  Deno.writeTextFileSync(`${localPath}/package.json`, '{"license": "0BSD"}');
  const entry = (
    key,
    name,
    ...dependencies
  ) => [key, { name, version: "1.0.0", dependencies, localPath }];
  // Deno lists a package once for each set of its peers.
  const entries = [entry("b_peer", "b"), entry("b", "b"), entry("a", "@scope/a", "b_peer")];
  const runtimes = [{ architecture: "x86_64", version: "2.9.10", sha256: "0".repeat(64) }];
  const [text, reversed] = [entries, entries.toReversed()].map((list) =>
    formatBillOfMaterials({ version: "0.9.0", commit: "abc" }, new Map(list), runtimes)
  );
  Deno.removeSync(localPath, { recursive: true });

  assert.equal(text, reversed);
  const { components, dependencies, compositions, metadata } = JSON.parse(text);
  const [a, b] = ["pkg:npm/%40scope/a@1.0.0", "pkg:npm/b@1.0.0"];
  assert.deepEqual(components.map(({ purl }) => purl), ["pkg:cargo/deno@2.9.10", a, b]);
  assert.deepEqual(dependencies.slice(1), [{ ref: a, dependsOn: [b] }, { ref: b, dependsOn: [] }]);
  assert.deepEqual(compositions, [{ aggregate: "incomplete", assemblies: ["deno-x86_64"] }]);
  assert.match(metadata.properties[0].value, /V8.*Rust crates/);
});
