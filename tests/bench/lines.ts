// needs: root netns vxlan esp nft netem
/**
 * A shop on a bad line. The same traffic runs on the bare line, in an encrypted network, and in Debian's Nebula.
 *
 * Usage: scripts/bench lines [--quick] [backup] [replay] [scaled] [dropouts] [queue]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { withWorld } from "../lab/sites/world.ts";
import { Nebula } from "./anywhere/nebula.ts";
import { COLUMNS, SCENES } from "./lines/scenes.ts";
import { layout, openShop } from "./lines/shop.ts";

const { values: { quick = false }, positionals } = parseArgs({
  args: Deno.args,
  options: { quick: { type: "boolean" } },
  allowPositionals: true,
});
const names = Object.keys(SCENES);
const scenes = (positionals.length > 0 ? positionals : names).map((name) => {
  const scene = SCENES[name];
  if (scene === undefined) throw new RangeError(`unknown scene '${name}'; use ${names.join(", ")}`);
  return scene;
});

function printRow(title: string, cells: readonly (string | number | null)[]) {
  console.log(title.padEnd(60) + cells.map((cell) => `${cell ?? "-"}`.padStart(9)).join(""));
}

await withWorld(layout, async (world) => {
  using nebula = await Nebula.open(world, [world.manager]);
  const shop = await openShop(world, nebula);
  const about = { kernel: Deno.osRelease(), nebula: await nebula.version() };
  console.log(`kernel ${about.kernel}, Nebula ${about.nebula}`);
  printRow("", COLUMNS);
  const rows: Record<string, object> = {};
  for (const scene of scenes) {
    for await (const [title, values] of scene(shop, { isQuick: quick })) {
      printRow(title, values);
      rows[title] = Object.fromEntries(COLUMNS.map((column, at) => [column, values[at]]));
    }
  }
  console.log(JSON.stringify({ bench: "lines", ...about, rows }));
});
