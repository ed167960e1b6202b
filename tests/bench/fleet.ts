// needs: root netns vxlan nft
/**
 * What a fleet of spokes costs a box, the leader and a hub. The leader and the hub are real agents. Only the hub is in a guest,
 * whose system calls are too slow for the reports of 2,000 boxes. The boxes are the light members of `bench scale`: they have no
 * kernel, so they answer no packet of the hub.
 *
 * The cost of a shop is the CPU time of a period in which shops keep coming, less that of an idle one, for each shop. So it
 * includes what a shop causes later, such as checks and the search for paths.
 *
 * With `--enrol N`, it measures the enrolment of so many boxes instead. With `--rollout N`, it measures their upgrade.
 *
 * Usage: scripts/bench fleet [--shops N,N…] [--period SECONDS] [--enrol N | --rollout N]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { pause } from "../lab/cluster/wait.ts";
import { memoryOf, withCpuMs } from "./agent_process.ts";
import { measureEnrolment } from "./fleet/enrolment.ts";
import { Fleet } from "./fleet/fleet.ts";
import { measureRollout } from "./fleet/rollout.ts";
import { say } from "./scale/phases.ts";
import { underlayAddressOf } from "./scale/places.ts";

/** Time between two shops. With less, the hub would take several in one round. */
const SHOP_MS = 4_000;
/** How long a new shop causes work. A new pair of hosts counts as busy for 30 s. */
const AFTERMATH_MS = 36_000;

const { values } = parseArgs({
  options: {
    shops: { type: "string", default: "100,1000" },
    enrol: { type: "string" },
    rollout: { type: "string" },
    // Twice the time after which a host reads its whole kernel again.
    period: { type: "string", default: "60" },
  },
});
if (values.enrol !== undefined) {
  const enrolment = await withHosts(
    1,
    (lab, [leader]) => measureEnrolment(lab, leader, Number(values.enrol)),
  );
  console.log(JSON.stringify({ bench: "fleet", kernel: Deno.osRelease(), enrolment }));
  Deno.exit(0);
}
if (values.rollout !== undefined) {
  const rollout = await withHosts(
    1,
    (lab, [leader]) => measureRollout(lab, leader, Number(values.rollout)),
  );
  console.log(JSON.stringify({ bench: "fleet", kernel: Deno.osRelease(), rollout }));
  Deno.exit(0);
}
const sizes = values.shops.split(",").map(Number);
const measuredShops = Math.floor(Number(values.period) * 1000 / SHOP_MS);
const singleShops = measuredShops + AFTERMATH_MS / SHOP_MS;
if (
  !(measuredShops > 0) ||
  sizes.some((size, at) => !Number.isInteger(size) || size <= (sizes[at - 1] ?? 0) + singleShops)
) {
  throw new RangeError(
    `--period must be at least ${SHOP_MS / 1000}, and --shops rise by more than ${singleShops}`,
  );
}

/** The seconds that some work takes, and the CPU time of the leader and the hub. */
async function costOf({ leader, hub }: Fleet, work: () => Promise<unknown>) {
  const [beganMs, hubBeforeMs] = [performance.now(), hub.cpuMs()];
  const [, leaderMs] = await withCpuMs([leader], work);
  const seconds = (performance.now() - beganMs) / 1000;
  return { seconds, leaderMs, hubMs: hub.cpuMs() - hubBeforeMs };
}

/** Bytes between the leader and the first box so far, with the headers of TCP and IP. */
async function boxBytes(leader: ClusterHost): Promise<number> {
  return Number(/bytes (\d+)/.exec(await leader.sh("nft list counter ip bench box"))?.[1]);
}

async function addOneByOne(fleet: Fleet, size: number): Promise<void> {
  while (fleet.shops < size) await Promise.all([fleet.addShop(), pause(SHOP_MS)]);
}

async function measure(fleet: Fleet, size: number): Promise<Record<string, number>> {
  const { leader, members } = fleet;
  await fleet.growTo(size - singleShops);
  say(`the hub has ${fleet.shops} shops`);
  await addOneByOne(fleet, size - measuredShops);
  const busy = await costOf(fleet, () => addOneByOne(fleet, size));
  await fleet.hubHasAll();
  await pause(AFTERMATH_MS);
  const before = await boxBytes(leader);
  const idle = await costOf(fleet, () => pause(measuredShops * SHOP_MS));
  const idleBytes = await boxBytes(leader) - before;
  const ofShop = (key: "leaderMs" | "hubMs"): number =>
    Math.round((busy[key] - idle[key] * busy.seconds / idle.seconds) / measuredShops);
  const box = await members.stateOf(0);
  const doctor = await leader.agent("doctor");
  return {
    shops: size,
    box_state_bytes: box.bytes,
    box_peers: box.peers,
    box_idle_bytes_per_s: Math.round(idleBytes / idle.seconds),
    leader_shop_cpu_ms: ofShop("leaderMs"),
    hub_shop_cpu_ms: ofShop("hubMs"),
    leader_idle_cpu_ms_per_s: Math.round(idle.leaderMs / idle.seconds),
    hub_idle_cpu_ms_per_s: Math.round(idle.hubMs / idle.seconds),
    leader_mb: Math.round(memoryOf(leader).rssMb),
    doctor_lines: doctor.stdout.split("\n").length,
  };
}

const rows = await withHosts(1, async (lab, [leader]) => {
  const box = underlayAddressOf(0);
  await leader.sh(`nft 'table ip bench { counter box {}
    chain in { type filter hook input priority 0; ip saddr ${box} tcp dport 7443 counter name box; }
    chain out { type filter hook output priority 0; ip daddr ${box} tcp sport 7443 counter name box; }
  }'`);
  const fleet = await Fleet.found(lab, leader, Math.max(...sizes));
  const measured = [];
  for (const size of sizes) {
    measured.push(await measure(fleet, size));
    say(JSON.stringify(measured.at(-1)));
    for (const words of (await fleet.members.troubles()).slice(0, 4)) say(`  ${words}`);
  }
  return measured;
});
console.log(JSON.stringify({ bench: "fleet", kernel: Deno.osRelease(), rows }));
Deno.exit(0);
