import assert from "node:assert/strict";
import { furtherPlugins, planConfiguration } from "./configuration.ts";

const PARTS = { prefix: "10.244.1.0/24", mtuBytes: 1450, dataDir: "/leases", hasBandwidth: false };
const typesOf = (text: string | null) =>
  JSON.parse(text ?? "").plugins.map(({ type }: { type: string }) => type).join();

Deno.test("a plugin that a different program has added stays, and causes no write", () => {
  const { plugins, ...rest } = JSON.parse(planConfiguration(null, PARTS) ?? "");
  const extended = JSON.stringify({ plugins: [...plugins, { type: "mesh", port: 4143 }], ...rest });
  assert.equal(planConfiguration(extended, PARTS), null);
  const next = planConfiguration(extended, { ...PARTS, mtuBytes: 1300 });
  assert.equal(typesOf(next), "bridge,portmap,mesh");
  assert.match(next ?? "", /"mtu": 1300[^]*"port": 4143/);
  assert.deepEqual(furtherPlugins(next), ["mesh"]);
});

Deno.test("the agent's own plugins are restored", () => {
  const right = planConfiguration(null, PARTS) ?? "";
  for (
    const wrong of [
      "",
      "[]",
      right.slice(0, 90),
      right.replace("10.244.1.0", "10.244.2.0"),
      right.replace('"mtu"', '"ipMasq": true, "mtu"'),
      '{"cniVersion": "0.4.0", "name": "agent-pods", "plugins": [null]}',
      '{"name": "cbr0", "plugins": [{"type": "flannel"}]}',
    ]
  ) assert.equal(planConfiguration(wrong, PARTS), right, wrong);
});

Deno.test("the plugin for bandwidth is listed while the node has it", () => {
  const listed = planConfiguration(null, { ...PARTS, hasBandwidth: true });
  assert.equal(typesOf(listed), "bridge,portmap,bandwidth");
  assert.equal(planConfiguration(listed, { ...PARTS, hasBandwidth: true }), null);
  assert.equal(typesOf(planConfiguration(listed, PARTS)), "bridge,portmap");
});
