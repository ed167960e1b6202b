/**
 * Hosts that join from behind a router of their own, and then have nothing to say.
 *
 * @module
 */
import type { HostStatus } from "../../../src/model/mod.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { pause, waitFor } from "../../lab/cluster/wait.ts";
import { range } from "../load/first_replies.ts";
import { median } from "../statistics.ts";
import type { Nebula } from "./nebula.ts";
import {
  type Arrival,
  firstReply,
  joinAndAsk,
  PATIENCE_MS,
  type Scene,
  startNebula,
} from "./scene.ts";

const DAY_MS = 86_400_000;
/** How long a host must be idle before it counts as resting. Until then its peers may still ping, and the leader repeat its check of a new pair. */
const REST_MS = 40_000;

/**
 * More hosts join, and ask the office. Each member has work with a join, and here one CPU does it for all in turn.
 * New pairs ping each other for 30 s, which would fill that CPU. So each turn, also Nebula's, waits until they have stopped.
 */
export async function measureFirstReplies(
  scene: Scene,
  nebula: Nebula,
  count: number,
): Promise<Record<string, number>> {
  const { world, office } = scene;
  const arrivals: Arrival[] = [];
  for (const letter of "abcdefghi".slice(0, count)) {
    const members = world.hosts;
    const host = (await world.addSite(`new${letter}`, { nat: "masquerade" })).host();
    await awaitIdlePaths(members);
    arrivals.push(await joinAndAsk(world, members, host, office));
  }
  const theirs: number[] = [];
  await startNebula(scene, nebula);
  await awaitIdlePaths(world.hosts);
  for (const { workload: { host } } of arrivals) {
    await nebula.prepare(host);
    const beganMs = performance.now();
    nebula.launch(host);
    await firstReply(nebula.endOf(host), nebula.endOf(office.host));
    theirs.push(performance.now() - beganMs);
  }
  await nebula.stop();
  const [first, ours] = [scene.arrivals, arrivals].map((some) =>
    some.map(({ firstReplyMs }) => firstReplyMs)
  );
  const later = `hosts 6 to ${world.hosts.length}`;
  console.log("\nfirst reply to a new host, median (min–max)");
  console.log(`  ours, from the end of the join, hosts 3 to 5: ${range(first, 0)} ms`);
  console.log(`  ours, ${later}: ${range(ours, 0)} ms`);
  console.log(`  Nebula, from the start of its process, ${later}: ${range(theirs, 0)} ms`);
  return {
    first_reply_ms: Math.round(median(first)),
    first_reply_crowded_ms: Math.round(median(ours)),
    first_reply_worst_ms: Math.round(Math.max(...first, ...ours)),
    nebula_first_reply_ms: Math.round(median(theirs)),
    ...stepsOf(scene.arrivals, ""),
    ...stepsOf(arrivals, "_crowded"),
  };
}

/** Where the time of these hosts has gone, as medians. */
function stepsOf(arrivals: readonly Arrival[], suffix: string): Record<string, number> {
  const steps: Record<string, (one: Arrival) => number> = {
    join: ({ joinMs }) => joinMs,
    reply_after_attach: ({ firstReplyMs, attachMs }) => firstReplyMs - attachMs,
    newcomer_cpu: ({ cpuMs }) => cpuMs.newcomer,
    leader_cpu: ({ cpuMs }) => cpuMs.leader,
    others_cpu: ({ cpuMs }) => cpuMs.others,
    waiting: ({ firstReplyMs, cpuMs }) =>
      firstReplyMs - cpuMs.newcomer - cpuMs.leader - cpuMs.others,
  };
  return Object.fromEntries(
    Object.entries(steps).map((
      [name, read],
    ) => [`${name}${suffix}_ms`, Math.round(median(arrivals.map(read)))]),
  );
}

async function hasIdlePaths(host: ClusterHost | undefined): Promise<boolean> {
  const status = await host?.socket.get<HostStatus>("/v1/self");
  return status?.paths?.every(({ isIdle }) => isIdle) === true;
}

async function awaitIdlePaths(hosts: readonly ClusterHost[]): Promise<void> {
  for (const host of hosts) {
    await waitFor(`the paths of ${host.name} to be idle`, async () => {
      if (await hasIdlePaths(host)) return true;
      await pause(2_000);
      return false;
    }, 6 * PATIENCE_MS);
  }
}

/** What the newest host sends, with IP headers, once it has come to rest. */
export async function measureIdle(
  { world }: Scene,
  windowMs: number,
): Promise<Record<string, number>> {
  const site = world.sites.at(-1);
  const host = world.hosts.at(-1);
  let busyAtMs = performance.now();
  await waitFor("the newest host to rest", async () => {
    await pause(2_000);
    if (!await hasIdlePaths(host)) busyAtMs = performance.now();
    return performance.now() - busyAtMs >= REST_MS;
  }, 6 * PATIENCE_MS);
  await using wire = await world.watch();
  const beganMs = performance.now();
  await pause(windowMs);
  const sent = (await wire.packets()).filter(({ from }) => site?.owns(from));
  const tookMs = performance.now() - beganMs;
  const perDay = (packets: typeof sent) =>
    Number((packets.reduce((sum, { bytes }) => sum + bytes, 0) * DAY_MS / tookMs / 1e6).toFixed(2));
  const result = {
    idle_peers: world.hosts.length - 1,
    idle_paths_mb_per_day: perDay(sent.filter(({ kind }) => kind !== "tcp")),
    idle_control_mb_per_day: perDay(sent.filter(({ kind }) => kind === "tcp")),
  };
  console.log(
    `\nan idle host with ${result.idle_peers} peers, two of them relays, captured for ` +
      `${(tookMs / 1000).toFixed(0)} s: ${result.idle_paths_mb_per_day} MB a day for them, and ` +
      `${result.idle_control_mb_per_day} MB of TLS to the manager`,
  );
  return result;
}
