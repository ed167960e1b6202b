// needs: root netns vxlan
/**
 * What a change costs, and what a cluster does when it has too little CPU.
 *
 * Usage: scripts/bench load [--only SCENE,SCENE] [--pulls N] [--idle-seconds N]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { withCluster } from "../lab/cluster/cluster.ts";
import { pause } from "../lab/cluster/wait.ts";
import { measureGrowth } from "./changes/growth.ts";
import { fill, measureIdle } from "./changes/hosts.ts";
import { measureSlowCore } from "./changes/slow_core.ts";
import { measureStarts } from "./changes/starts.ts";

/** How long a host is left alone before it counts as idle. Until then, it gives memory back. */
const SETTLE_MS = 45_000;

const { values } = parseArgs({
  options: {
    only: { type: "string" },
    pulls: { type: "string", default: "4" },
    // This time contains two audits.
    "idle-seconds": { type: "string", default: "60" },
  },
});

const SCENES: Record<string, () => Promise<object>> = {
  change: () => measureGrowth({ hasAll: false }),
  change_with_rules: () => measureGrowth({ hasAll: true }),
  slow_core: () => measureSlowCore(Number(values.pulls)),
  starts: measureStarts,
  idle: () =>
    withCluster(2, async (cluster) => {
      await cluster.manager.createNetwork("full", { subnet: "10.80.0.0/20" });
      await fill(cluster.host(2), "full", 0, 500);
      await pause(SETTLE_MS);
      return { cpu_ms_per_s: await measureIdle(cluster.host(2), Number(values["idle-seconds"])) };
    }),
};

const names = values.only?.split(",") ?? Object.keys(SCENES);
const unknown = names.find((name) => !Object.hasOwn(SCENES, name));
if (unknown !== undefined) {
  throw new Error(`There is no scene ${unknown}. There are: ${Object.keys(SCENES).join(", ")}`);
}
const format = (value: object): string =>
  JSON.stringify(value, (_, one) => typeof one === "number" ? Number(one.toFixed(2)) : one);
const figures: Record<string, object> = {};
for (const name of names) {
  figures[name] = await SCENES[name]();
  console.log(`${name}: ${format(figures[name])}`);
}
console.log(format({ bench: "load", kernel: Deno.osRelease(), ...figures }));
