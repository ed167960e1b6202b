// needs: root netns vxlan nft esp
/**
 * What a fleet of spokes costs a box, the leader and a hub. The leader and the hub are real agents. The boxes are the light
 * members of `bench scale`: they have no kernel, so they answer no packet of the hub. Each shop has two boxes with a workload each.
 *
 * Usage: scripts/bench fleet [--shops N,N…] [--idle SECONDS]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { pause } from "../lab/cluster/wait.ts";
import { memoryOf, withCpuMs } from "./agent_process.ts";
import { Members } from "./scale/members.ts";
import { say } from "./scale/phases.ts";
import { forEach, places, underlayAddressOf } from "./scale/places.ts";
import { median } from "./statistics.ts";

const NETWORK = "pos";
/** Number of shops at each size that are added one by one, and measured. */
const MEASURED_SHOPS = 5;
const SHOPS_AT_ONCE = 8;

const { values } = parseArgs({
  options: {
    shops: { type: "string", default: "100,1000" },
    // Two reports at the slowest pace.
    idle: { type: "string", default: "60" },
  },
});
const sizes = values.shops.split(",").map(Number);
const idleMs = Number(values.idle) * 1000;
if (
  !(idleMs > 0) ||
  sizes.some((size, at) => !Number.isInteger(size) || size <= (sizes[at - 1] ?? 0) + MEASURED_SHOPS)
) {
  throw new RangeError(`--idle must be above 0, and --shops rise by more than ${MEASURED_SHOPS}`);
}

interface Fleet {
  readonly leader: ClusterHost;
  readonly hub: ClusterHost;
  readonly members: Members;
}

async function addShop({ leader, members }: Fleet, number: number): Promise<void> {
  const grants = { site: `shop${number}`, isSpoke: true, labels: { role: "shop" } };
  const { token } = await leader.createToken({ ...grants, uses: 2 });
  for (const place of [2 * number, 2 * number + 1]) {
    await members.add({ place, network: NETWORK, address: `${leader.address}:7443`, token });
  }
}

/** Waits until the hub's kernel has these shops, and no box changes. */
async function settle({ hub, members }: Fleet, shops: number): Promise<void> {
  await members.waitFor("the hub's kernel", async () => {
    const known = await hub.sh(`bridge -n agent-${NETWORK} fdb show dev vxlan1 | grep -c ' dst '`);
    return Number(known) >= 2 * shops;
  });
  await members.quiet();
}

/** The seconds that some work takes, and the CPU time of the leader and the hub. */
async function costOf({ leader, hub }: Fleet, work: () => Promise<unknown>) {
  const beganMs = performance.now();
  const [[, hubMs], leaderMs] = await withCpuMs([leader], () => withCpuMs([hub], work));
  return { seconds: (performance.now() - beganMs) / 1000, leaderMs, hubMs };
}

/** Bytes between the leader and the first box so far, with the headers of TCP and IP. */
async function boxBytes({ leader }: Fleet): Promise<number> {
  return Number(/bytes (\d+)/.exec(await leader.sh("nft list counter ip bench box"))?.[1]);
}

async function measure(fleet: Fleet, from: number, size: number): Promise<Record<string, number>> {
  const { leader, hub, members } = fleet;
  await forEach(places(size - MEASURED_SHOPS, from), SHOPS_AT_ONCE, async (number) => {
    await addShop(fleet, number);
    if (number % 50 === 0) say(members.progress());
  });
  await settle(fleet, size - MEASURED_SHOPS);
  // The checks of new hosts would count as idle cost.
  await pause(idleMs);
  const before = await boxBytes(fleet);
  const idle = await costOf(fleet, () => pause(idleMs));
  const idleBytes = await boxBytes(fleet) - before;
  const costs = [];
  for (const number of places(size, size - MEASURED_SHOPS)) {
    costs.push(
      await costOf(fleet, () => addShop(fleet, number).then(() => settle(fleet, number + 1))),
    );
  }
  const aboveIdle = (key: "leaderMs" | "hubMs"): number =>
    Math.round(median(costs.map((one) => one[key] - idle[key] * one.seconds / idle.seconds)));
  const box = await members.stateOf(0);
  const doctor = await leader.agent("doctor");
  return {
    shops: size,
    box_state_bytes: box.bytes,
    box_peers: box.peers,
    box_idle_bytes_per_s: Math.round(idleBytes / idle.seconds),
    leader_shop_cpu_ms: aboveIdle("leaderMs"),
    hub_shop_cpu_ms: aboveIdle("hubMs"),
    leader_idle_cpu_ms_per_s: Math.round(idle.leaderMs / idle.seconds),
    hub_idle_cpu_ms_per_s: Math.round(idle.hubMs / idle.seconds),
    leader_mb: Math.round(memoryOf(leader).rssMb),
    hub_mb: Math.round(memoryOf(hub).rssMb),
    doctor_lines: doctor.stdout.split("\n").length,
  };
}

const rows = await withHosts(2, async (lab, hosts) => {
  const cluster = await Cluster.form(hosts);
  const [leader, hub] = [cluster.manager, cluster.host(2)];
  const box = underlayAddressOf(0);
  await leader.sh(`nft 'table ip bench { counter box {}
    chain in { type filter hook input priority 0; ip saddr ${box} tcp dport 7443 counter name box; }
    chain out { type filter hook output priority 0; ip daddr ${box} tcp sport 7443 counter name box; }
  }'`);
  await leader.must(
    ...["network", "create", NETWORK, "--encrypted", "--subnet", "10.80.0.0/16"],
    ...["--default", "deny", "--allow-node", hub.name, "--allow-label", "role=shop"],
  );
  await leader.must("rule", "add", NETWORK, "--from", "spoke:till", "--to", "api");
  await hub.addWorkload("api", [NETWORK], { name: "api" });
  const fleet = { leader, hub, members: await Members.open(lab, hosts, 2 * Math.max(...sizes)) };
  const measured = [];
  for (const [at, size] of sizes.entries()) {
    measured.push(await measure(fleet, sizes[at - 1] ?? 0, size));
    say(JSON.stringify(measured.at(-1)));
    for (const words of (await fleet.members.troubles()).slice(0, 4)) say(`  ${words}`);
  }
  return measured;
});
console.log(JSON.stringify({ bench: "fleet", kernel: Deno.osRelease(), rows }));
Deno.exit(0);
