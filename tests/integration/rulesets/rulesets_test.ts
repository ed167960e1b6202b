// needs: root netns vxlan esp nft rules
// After a change of rules: RECORD=1 ./scripts/test integration rulesets
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { NAT_ANCHOR } from "../../lab/cluster/firewalls.ts";
import { overlayTest } from "../overlay/overlay_lab.ts";
import { startAllFeatures } from "./all_features.ts";

const GOLDEN = fileURLToPath(new URL("../../golden/rulesets/", import.meta.url));

/** Leaves out what depends on the kernel or on the moment: the order of tables, `agent_nat`, and the form of `agent_rules`. */
function normalize(ruleset: string): string {
  return ruleset.replaceAll(NAT_ANCHOR, "")
    .replace(
      /^table (bridge|inet) agent_rules \{.*\n(\tflags .*\n\n)?/m,
      "table bridge agent_rules {\n",
    )
    .split(/^(?=table )/m).sort().join("");
}

overlayTest("each namespace of a host with all features has its golden ruleset", 3, async (lab) => {
  await startAllFeatures(lab);
  const prefix = `${lab.prefix}-1-`;
  const own = [...Deno.readDirSync("/run/netns")].map(({ name }) => name)
    .filter((name) => name.startsWith(prefix));
  const files = new Map([
    ["host.nft", lab.host(1)],
    ...own.map((name) => [`${name.slice(prefix.length)}.nft`, name] as const),
  ]);
  for (const [file, namespace] of files) {
    const ruleset = normalize(await lab.in(namespace, "nft --stateless list ruleset"));
    if (Deno.env.has("RECORD")) Deno.writeTextFileSync(GOLDEN + file, ruleset);
    assert.equal(ruleset, Deno.readTextFileSync(GOLDEN + file));
  }
  const recorded = [...Deno.readDirSync(GOLDEN)].map(({ name }) => name);
  assert.deepEqual(recorded.sort(), [...files.keys()].sort());
  assert.equal(await lab.in(lab.workload("web"), "nft list ruleset"), "");
  assert.deepEqual(await lab.reconciler(1).plan(), []);
});
