// needs: root netns vxlan
/**
 * What the death of the leader costs. Three managers and two workers write, and a ping goes between the workers.
 * The leader is killed (`kill -9`), or its cable is pulled, again and again. The benchmark measures the time
 * until the last of the other four hosts' sockets has acknowledged a new write. At the end, every acknowledged
 * write has to be on every manager's disk.
 *
 * Usage: scripts/bench failover [--kills N] [--cables N]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { assertNothingLost, leaderOf, voters, Writer } from "../lab/cluster/managers.ts";
import { pause } from "../lab/cluster/wait.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import { percentile, spread } from "./statistics.ts";

/** Maximum time between a whole cluster and the next fault, which comes at a random moment. */
const LIFE_MS = 500;
/** Pause between two writes of a host, so that a run stays within the quotas of keys and endpoints. */
const PAUSE_MS = 50;

/** A way to lose the leader. */
interface Fault {
  readonly name: string;
  readonly count: number;
  begin(leader: ClusterHost): Promise<unknown>;
  end(leader: ClusterHost): Promise<unknown>;
}

function countOf(name: string, text: string): number {
  if (/^[1-9][0-9]*$/.test(text)) return Number(text);
  throw new RangeError(`--${name} ${text} is not a number above 0`);
}

/** The times until all other hosts write again, in ms. */
async function measure(
  fault: Fault,
  hosts: readonly ClusterHost[],
  writers: readonly Writer[],
): Promise<number[]> {
  const times: number[] = [];
  for (let round = 1; round <= fault.count; round++) {
    await voters(hosts, 3);
    await Promise.all(writers.map((writer) => writer.goesOn()));
    await pause(Math.random() * LIFE_MS);
    const leader = await leaderOf(hosts);
    const others = writers.filter((_, index) => hosts[index] !== leader);
    const beganMs = performance.now();
    await fault.begin(leader);
    const tookMs = Math.max(...await Promise.all(others.map((writer) => writer.newWriteAtMs()))) -
      beganMs;
    times.push(tookMs);
    console.log(
      `${fault.name} ${round}: ${leader.name}, all write again after ${Math.round(tookMs)} ms`,
    );
    await fault.end(leader);
  }
  return times;
}

function figuresOf(times: readonly number[]) {
  const { median, max } = spread(times);
  return {
    median_ms: Math.round(median),
    p90_ms: Math.round(percentile(times, 90)),
    worst_ms: Math.round(max),
  };
}

const { values } = parseArgs({
  options: { kills: { type: "string", default: "30" }, cables: { type: "string" } },
});
const kills = countOf("kills", values.kills);
const cables = countOf("cables", values.cables ?? values.kills);

await withHosts(5, async (lab, hosts) => {
  const cluster = await Cluster.form(hosts, { managers: 3 });
  const managers = hosts.slice(0, 3);
  await voters(managers, 3);
  await cluster.manager.createNetwork("red", { subnet: "10.64.0.0/14" });
  const to = await cluster.host(4).addWorkload("to", ["red"], { name: "to" });
  const from = await cluster.host(5).addWorkload("from", ["red"], { name: "from" });
  const pinger = await Pinger.start(from, to.ip);
  const writers = hosts.map((host) => new Writer(host, host.name, { pauseMs: PAUSE_MS }));

  const kill: Fault = {
    name: "kill",
    count: kills,
    begin: (host) => host.killAgent(),
    end: (host) => host.restartAgent(),
  };
  const setLink = (state: string) => (host: ClusterHost) =>
    lab.underlay.exec("ip", "link", "set", host.lab.port, state);
  const cable: Fault = { name: "cable", count: cables, begin: setLink("down"), end: setLink("up") };
  const afterKills = await measure(kill, hosts, writers);
  const afterCables = await measure(cable, hosts, writers);

  await Promise.all(writers.map((writer) => writer.stop()));
  const { answered, lost } = await pinger.stop();
  // Throws when one is missing, or is there twice.
  await assertNothingLost(managers, writers);
  const written = writers.reduce((sum, { acknowledged }) => sum + acknowledged.size, 0);
  console.log(
    `${kills} kills, ${cables} cables, ${written} writes acknowledged, ${answered} pings answered`,
  );
  console.log(JSON.stringify({
    bench: "failover",
    kernel: Deno.osRelease(),
    kills,
    cables,
    ...figuresOf([...afterKills, ...afterCables]),
    kill: figuresOf(afterKills),
    cable: figuresOf(afterCables),
    packets_lost: lost.length,
    writes: written,
    writes_lost: 0,
  }));
});
