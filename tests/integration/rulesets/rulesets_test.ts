// needs: root netns vxlan esp nft rules
// After a change of rules: RECORD=1 ./scripts/test integration rulesets
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { NAT_ANCHOR } from "../../lab/cluster/firewalls.ts";
import { type Lab, overlayTest } from "../overlay/overlay_lab.ts";
import { addServiceAndBorder, startAllFeatures } from "./all_features.ts";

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

/** The namespaces of host 1, by the names that it has for them. */
function namespacesOf(lab: Lab): ReadonlyMap<string, string> {
  const prefix = `${lab.prefix}-1-`;
  const own = [...Deno.readDirSync("/run/netns")].map(({ name }) => name)
    .filter((name) => name.startsWith(prefix)).sort();
  return new Map([
    ["host", lab.host(1)],
    ...own.map((name) => [name.slice(prefix.length), name] as const),
  ]);
}

/** Compares all files of a folder with these texts. */
function assertGolden(folder: string, texts: ReadonlyMap<string, string>): void {
  for (const [name, text] of texts) {
    if (Deno.env.has("RECORD")) Deno.writeTextFileSync(`${folder}${name}.nft`, text);
    assert.equal(text, Deno.readTextFileSync(`${folder}${name}.nft`));
  }
  const recorded = [...Deno.readDirSync(folder)].filter(({ isFile }) => isFile);
  assert.deepEqual(
    recorded.map(({ name }) => name).sort(),
    [...texts.keys()].map((name) => `${name}.nft`).sort(),
  );
}

async function readRulesets(lab: Lab): Promise<ReadonlyMap<string, string>> {
  const rulesets = new Map<string, string>();
  for (const [name, namespace] of namespacesOf(lab)) {
    rulesets.set(name, normalize(await lab.in(namespace, "nft --stateless list ruleset")));
  }
  return rulesets;
}

overlayTest("each namespace of a host with all features has its golden ruleset", 3, async (lab) => {
  await startAllFeatures(lab);
  assertGolden(GOLDEN, await readRulesets(lab));
  assert.equal(await lab.in(lab.workload("web"), "nft list ruleset"), "");
  assert.deepEqual(await lab.reconciler(1).plan(), []);
});

overlayTest("a service, a border and unusual paths have their golden tables", 3, async (lab) => {
  await startAllFeatures(lab);
  await addServiceAndBorder(lab);
  const tables = [...await readRulesets(lab)].flatMap(([namespace, ruleset]) =>
    ruleset.split(/^(?=table )/m).map((text) => ({ namespace, text }))
  );
  const textOf = (name: string): string =>
    tables.filter(({ text }) => text.split(" ")[2] === name)
      .map(({ namespace, text }) => `# in ${namespace}\n${text}`).join("")
      // The border's mark is a digest, also of the paths of this lab's namespaces.
      .replaceAll(/(?<=ct mark (set )?)0xe[0-9a-f]{7}(?!\/)/g, "DIGEST");
  const names = ["agent_border", "agent_carrier", "agent_echo", "agent_services"];
  assertGolden(`${GOLDEN}tables/`, new Map(names.map((name) => [name, textOf(name)])));
  assert.deepEqual(await lab.reconciler(1).plan(), []);
});
