/** The part of `bench idle` that needs ESP. Arguments: seconds to settle, seconds to measure. Prints one JSON object. */
import { METERED_LABEL } from "../../../src/protocol/mod.ts";
import { joinSpoke } from "../../e2e/spokes/fleet.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorld } from "../../lab/sites/world.ts";
import { costOf, read, sleep } from "./counters.ts";

const [settleS, seconds] = Deno.args.map(Number);
const LAYOUT = {
  cloud: { nat: "one-to-one" },
  north: { nat: "masquerade" },
  south: { nat: "masquerade" },
} as const;

await withWorld(LAYOUT, async (world) => {
  const [cloud, ...boxes] = world.hosts;
  await world.found();
  for (const box of boxes) await joinSpoke(cloud, box.name, box);
  const { key, value } = METERED_LABEL;
  await cloud.must("node", "update", boxes[1].name, "--label", `${key}=${value}`);
  const admitted = ["--allow-node", cloud.name, "--allow-label", "role=shop"];
  await cloud.must("network", "create", "pos", "--encrypted", ...admitted);
  const api = await cloud.addWorkload("api", ["pos"]);
  for (const box of boxes) {
    const till = await box.addWorkload("till", ["pos"]);
    await waitFor("the till to reach the cloud", () => till.reaches(api.ip));
  }
  await sleep(settleS);
  const before = await Promise.all(boxes.map(read));
  await sleep(seconds);
  const after = await Promise.all(boxes.map(read));
  // CPU time in a guest is not comparable.
  const [spoke, metered_spoke] = boxes.map((_, at) => (
    { wire_gb_per_month: costOf([before[at]], [after[at]], seconds).wire_gb_per_month }
  ));
  console.log(JSON.stringify({ spoke, metered_spoke }));
});
