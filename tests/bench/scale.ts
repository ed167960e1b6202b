// needs: root netns vxlan all-cpus
/**
 * What thousands of hosts cost their leader. The managers are real. The members are light: real host agents with real
 * connections, but without a kernel. All members are on up to 100 small networks. The rows about one large network put the
 * first 1,000 of them on it.
 *
 * Usage: scripts/bench scale [--members N] [--managers N] [--rows NAME,…] [--idle SECONDS] [--limit SECONDS]
 *
 * The rows: failover, cable, idle, docker, restart, endpoint, burst, rotation, restart-encrypted. The environment variable
 * `AGENT` can name the program of a release, which the managers then run. A row that takes longer than the limit ends
 * the run. The last line then has the rows before it, and the cause in `failed`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { messageOf } from "../../src/base/mod.ts";
import { HURRY_MS } from "../../src/host/leader/return_pace.ts";
import { descriptorUse } from "../../src/lib/sys/mod.ts";
import type { NetworkView } from "../../src/protocol/schema/mod.ts";
import { Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { voters } from "../lab/cluster/managers.ts";
import { pause } from "../lab/cluster/wait.ts";
import { useAllCpus } from "./load/load.ts";
import { Members } from "./scale/members.ts";
import { Phases, say } from "./scale/phases.ts";
import { forEach, places } from "./scale/places.ts";
import { type Cost, Scene } from "./scale/scene.ts";
import { Watch } from "./scale/watch.ts";

const SMALL_NETWORKS = 100;
/** Minimum number of hosts on a small network. */
const SMALL_HOSTS = 10;
/** Maximum number of hosts on a large network. */
const LARGE_HOSTS = 1_000;
/** Maximum number of hosts in a key rotation. It is compared with one among a quarter of them. */
const ROTATION_HOSTS = 400;
const BURST_WORKLOADS = 1_000;
const SINGLE_ENDPOINTS = 5;
/** A leader has two connections to each member, and some more while they come back. */
const FILES_PER_MEMBER = 2.2;

const { values } = parseArgs({
  options: {
    members: { type: "string", default: "1000" },
    managers: { type: "string", default: "3" },
    // Longer than the slowest pace, so that every member reports in it.
    idle: { type: "string", default: "45" },
    limit: { type: "string", default: "300" },
    rows: { type: "string" },
  },
});
const count = countOf("members", values.members);
const idleMs = countOf("idle", values.idle) * 1000;
const large = Math.min(count, LARGE_HOSTS);
/** The cost of the idle leader, once it is measured. */
let idle: Cost | null = null;
/** The number of endpoints that workloads have added to the network `shared`. */
let added = 0;

type Figures = Readonly<Record<string, number>>;

/** In the order in which they run. */
const ROWS: Readonly<Record<string, (scene: Scene) => Promise<Figures>>> = {
  // First, because a new leader does not go on with the checks of new hosts. For 5,000 they take five minutes.
  async failover(scene) {
    // Until then, hosts that have just attached a workload would all come back at once.
    await pause(HURRY_MS);
    const loss = await scene.loseLeader();
    return {
      failover_write_s: loss.writeSeconds,
      failover_back_s: loss.backSeconds,
      failover_further_elections: loss.furtherElections,
      failover_cpu_s: loss.cpuMs / 1000,
      failover_cpu_ms_per_host: loss.cpuMs / count,
      failover_mb: loss.mb,
    };
  },

  async cable(scene) {
    await pause(HURRY_MS);
    const loss = await scene.loseLeader("cable");
    return {
      cable_write_s: loss.writeSeconds,
      cable_back_s: loss.backSeconds,
      cable_further_elections: loss.furtherElections,
      cable_cpu_s: loss.cpuMs / 1000,
      cable_cpu_ms_per_host: loss.cpuMs / count,
    };
  },

  async idle(scene) {
    const { cpuMs, mb, seconds } = await idleCost(scene);
    return {
      idle_cpu_ms_per_s: cpuMs / seconds,
      idle_mb_per_s: mb / seconds,
      memory_mb: await scene.memoryMb(),
    };
  },

  async docker(scene) {
    // Each plugin needs the list once.
    await scene.members.runDocker(3_000);
    const { cpuMs, mb, seconds } = await scene.measure(() => scene.members.runDocker(idleMs));
    return { docker_cpu_ms_per_s: cpuMs / seconds, docker_mb_per_s: mb / seconds };
  },

  async restart(scene) {
    await scene.grow("shared", large);
    const { mb, cpuMs, backSeconds } = await scene.loseLeader();
    return { restart_mb: mb, restart_cpu_s: cpuMs / 1000, restart_back_s: backSeconds };
  },

  // After `restart`, for the same reason: the checks of the large network's new hosts would count as the endpoint's cost.
  async endpoint(scene) {
    const rest = await idleCost(scene);
    await scene.grow("shared", large);
    const cost = await scene.measure(async () => {
      for (const place of places(SINGLE_ENDPOINTS)) {
        added += 1 - await scene.members.attach([{ place: place % large, network: "shared" }]);
        await scene.members.informed("shared", large, large + added);
        await scene.members.quiet();
      }
    });
    const { cpuMs, mb } = above(rest, cost);
    return { endpoint_cpu_s: cpuMs / 1000 / SINGLE_ENDPOINTS, endpoint_mb: mb / SINGLE_ENDPOINTS };
  },

  async burst(scene) {
    await scene.grow("shared", large);
    const jobs = places(BURST_WORKLOADS).map((job) => ({ place: job % large, network: "shared" }));
    let failed = 0;
    const cost = await scene.measure(async () => failed = await scene.members.attach(jobs));
    added += jobs.length - failed;
    await scene.members.quiet();
    return {
      burst_failed: failed,
      burst_s: cost.seconds,
      burst_cpu_s: cost.cpuMs / 1000,
      burst_mb: cost.mb,
    };
  },

  async rotation(scene) {
    const hosts = Math.min(count, ROTATION_HOSTS);
    const few = await rotate(scene, Math.ceil(hosts / 4));
    const many = await rotate(scene, hosts);
    return {
      rotation_hosts: hosts,
      rotation_quarter_mb: few.mb,
      rotation_mb: many.mb,
      rotation_ratio: many.mb / few.mb,
    };
  },

  async "restart-encrypted"(scene) {
    await scene.grow("vault", large, { encrypted: true });
    const { mb, cpuMs, backSeconds } = await scene.loseLeader();
    return {
      restart_encrypted_mb: mb,
      restart_encrypted_cpu_s: cpuMs / 1000,
      restart_encrypted_back_s: backSeconds,
    };
  },
};

function countOf(name: string, text: string): number {
  if (/^[1-9][0-9]*$/.test(text)) return Number(text);
  throw new RangeError(`--${name} ${text} is not a number above 0`);
}

async function idleCost(scene: Scene): Promise<Cost> {
  if (idle === null) await scene.members.checked();
  return idle ??= await scene.measure(() => pause(idleMs));
}

/** A cost without what the idle leader spends in the same time. */
function above(rest: Cost, { seconds, cpuMs, mb }: Cost): Cost {
  const times = seconds / rest.seconds;
  return { seconds, cpuMs: cpuMs - rest.cpuMs * times, mb: mb - rest.mb * times };
}

/** From the command until the old key has ended, and all hosts know that. */
async function rotate(scene: Scene, hosts: number): Promise<Cost> {
  const rest = await idleCost(scene);
  await scene.grow("vault", hosts, { encrypted: true });
  const { socket } = await scene.leader();
  const hasOneKey = async () =>
    (await socket.get<NetworkView>("/v1/networks/vault")).encryption?.epochs.length === 1;
  const cost = await scene.measure(async () => {
    await socket.post("/v1/networks/vault/rotate", undefined);
    await scene.members.waitFor("the old key to end", hasOneKey);
    await scene.members.quiet();
  });
  return above(rest, cost);
}

/** The rows before all others: the members join and start, and each attaches a workload to a small network. */
const SET_UP: typeof ROWS = {
  async join(scene) {
    const leader = await scene.leader();
    await forEach(places(SMALL_NETWORKS), 8, (number) => leader.createNetwork(`small${number}`));
    const { token } = await leader.createToken({ uses: count });
    const joins = await scene.measure(() => scene.members.join(`${leader.address}:7443`, token));
    return { join_s: joins.seconds, join_cpu_ms: joins.cpuMs / count };
  },

  async start(scene) {
    const starts = await scene.measure(() => scene.members.start());
    return { start_s: starts.seconds, start_cpu_ms: starts.cpuMs / count };
  },

  async attach(scene) {
    const hosts = Math.max(SMALL_HOSTS, Math.ceil(count / SMALL_NETWORKS));
    const jobs = places(count).map((place) => ({
      place,
      network: `small${Math.floor(place / hosts)}`,
    }));
    let failed = 0;
    const cost = await scene.measure(async () => failed = await scene.members.attach(jobs, 200));
    await scene.members.quiet();
    return { attach_s: cost.seconds, attach_cpu_ms: cost.cpuMs / count, attach_failed: failed };
  },
};

const chosen = values.rows?.split(",") ??
  Object.keys(ROWS).filter((name) => name !== "cable" || Number(values.managers) > 2);
const unknown = chosen.find((name) => !Object.hasOwn(ROWS, name));
if (unknown !== undefined) {
  throw new RangeError(`There is no row ${unknown}. There are: ${Object.keys(ROWS).join(", ")}`);
}

const { maxOpenFiles } = descriptorUse();
if (count * FILES_PER_MEMBER > maxOpenFiles) {
  throw new RangeError(
    `The leader of ${count} members needs ${
      Math.ceil(count * FILES_PER_MEMBER)
    } open files, and a process may have ` +
      `${maxOpenFiles}: raise the limit (ulimit -n), or ask for at most ${
        Math.floor(maxOpenFiles / FILES_PER_MEMBER)
      } members`,
  );
}

const rows = [
  ...Object.entries(SET_UP),
  ...Object.entries(ROWS).filter(([name]) => chosen.includes(name)),
];
const limitMs = countOf("limit", values.limit) * 1000;
const managerCount = countOf("managers", values.managers);
const result: Record<string, number> = {};
const whole = { longest_pause_ms: 0, elections: 0 };

async function measureRows(scene: Scene, watch: Watch): Promise<void> {
  const phases = new Phases(scene.members, watch, limitMs);
  await watch.take();
  for (const [name, row] of rows) {
    const figures = Object.entries(await phases.run(name, () => row(scene)))
      .map(([key, value]) => [key, Number(value.toPrecision(3))] as const);
    Object.assign(result, Object.fromEntries(figures));
    const { longestPauseMs, elections } = await watch.take();
    const pauseMs = Math.round(longestPauseMs);
    whole.longest_pause_ms = Math.max(whole.longest_pause_ms, pauseMs);
    whole.elections += elections;
    const texts = figures.map((one) => one.join(" "));
    say(`${name}: ${texts.join(", ")}; longest pause ${pauseMs} ms, ${elections} elections`);
  }
}

await useAllCpus();
const failed = await withHosts(managerCount, async (lab, managers) => {
  await Cluster.form(managers, { managers: managers.length });
  await voters(managers, managers.length);
  const members = await Members.open(lab, managers, count);
  const watch = new Watch(managers, members);
  await measureRows(new Scene(lab, managers, members, watch), watch).finally(() => watch.close());
}).catch(messageOf);
if (failed !== undefined) say(failed);
const sizes = { members: count, managers: managerCount };
console.log(
  JSON.stringify({
    bench: "scale",
    kernel: Deno.osRelease(),
    ...sizes,
    ...result,
    ...whole,
    failed,
  }),
);
// The work of a row that has failed may still wait.
Deno.exit(failed === undefined ? 0 : 1);
