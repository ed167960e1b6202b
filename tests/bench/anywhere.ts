// needs: root netns vxlan esp nft
/**
 * Hosts behind NATs, beside Debian's Nebula on the same hosts: throughput on a direct and on a relayed path against
 * ESP within a site; the first reply after a join; the silence after events; and what an idle host sends. Last, hosts
 * without UDP, beside OpenVPN over TCP; with --by-tcp only they.
 *
 * Usage: scripts/bench anywhere [--quick] [--turns N] [--joins N] [--events N] [--nebula-events N] [--idle-seconds N]
 *   [--site-mtu BYTES] [--by-tcp | --first-replies]
 *
 * The lab's links pass 1500 bytes, which the near pair uses. Far pairs use the setting `site-mtu`, by default 1400.
 * With --quick each part runs once or twice.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { withWorld } from "../lab/sites/world.ts";
import { measureByTcp } from "./anywhere/by_tcp.ts";
import { measureHealing, measureNebulaHealing } from "./anywhere/healing.ts";
import { Nebula } from "./anywhere/nebula.ts";
import { measureFirstReplies, measureIdle } from "./anywhere/newcomers.ts";
import { layout, setUp } from "./anywhere/scene.ts";
import { measureThroughput } from "./anywhere/throughput.ts";

/** Each count in a full run, and with --quick. Six joins give the idle host ten peers. */
const COUNTS = {
  "turns": [11, 2],
  "joins": [6, 1],
  "events": [20, 4],
  "nebula-events": [3, 1],
  "idle-seconds": [60, 5],
} as const;
/** Maximum number of joins: each needs a site, and a lab has at most 14. */
const MAX_JOINS = 9;

const text = { type: "string" } as const;
const { values } = parseArgs({
  args: Deno.args,
  options: {
    "quick": { type: "boolean" },
    "by-tcp": { type: "boolean" },
    "first-replies": { type: "boolean" },
    "turns": text,
    "joins": text,
    "events": text,
    "nebula-events": text,
    "idle-seconds": text,
    "site-mtu": text,
  },
});

function countOf(name: keyof typeof COUNTS): number {
  const count = Number(values[name] ?? COUNTS[name][values.quick ? 1 : 0]);
  const most = name === "joins" ? MAX_JOINS : 1000;
  if (Number.isInteger(count) && count >= 1 && count <= most) return count;
  throw new RangeError(`--${name} takes a whole number from 1 to ${most}`);
}

const [turns, joins, events] = [countOf("turns"), countOf("joins"), countOf("events")];
const [nebulaEvents, idleSeconds] = [countOf("nebula-events"), countOf("idle-seconds")];

await withWorld(layout, async (world) => {
  const scene = await setUp(world);
  const siteMtu = values["site-mtu"];
  if (siteMtu !== undefined) await world.manager.must("settings", "set", `site-mtu=${siteMtu}`);
  using nebula = await Nebula.open(world, scene.relays);
  const about = { kernel: Deno.osRelease(), nebula: await nebula.version() };
  console.log(`kernel ${about.kernel}, Nebula ${about.nebula}`);
  console.log("One CPU does the work of all hosts, routers and relays.");
  const kernelHasAes = /aesni|aes-ce/.test(await world.manager.sh("cat /proc/crypto"));
  if (!kernelHasAes) {
    console.log(
      "This kernel uses no AES instructions, so the cipher hides much of the cost of headers.",
    );
  }
  if (Deno.env.get("AGENT_LAB") === "guest") {
    console.log(
      "Nebula is a process, so it may use them. But its system calls are very slow in this guest.",
    );
  }
  const print = (figures: object): void =>
    console.log(
      JSON.stringify({ bench: "anywhere", ...about, kernel_aes: kernelHasAes, ...figures }),
    );
  if (values["first-replies"]) return print(await measureFirstReplies(scene, nebula, joins));
  const byUdp = values["by-tcp"] ? {} : {
    ...await measureThroughput(scene, nebula, turns),
    ...await measureFirstReplies(scene, nebula, joins),
    // Before the events: a peer's new address makes the leader check that pair, which wakes it.
    ...await measureIdle(scene, idleSeconds * 1000),
    ...await measureHealing(scene, events),
    ...await measureNebulaHealing(scene, nebula, nebulaEvents),
  };
  print({ ...byUdp, ...await measureByTcp(scene, turns) });
});
