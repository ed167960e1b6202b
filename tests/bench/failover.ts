// needs: root netns vxlan
/**
 * What the death of the leader costs. Three managers and two workers write, and a ping goes between the workers.
 * The leader is killed (`kill -9`), or its cable is pulled, again and again. The benchmark measures the time
 * until the last of the other four hosts' sockets has acknowledged a new write. At the end, every acknowledged
 * write has to be on every manager's disk. Then three members of etcd lose their leader's cable on the same hosts.
 *
 * Usage: scripts/bench failover [--kills N] [--cables N] [--rest SECONDS] [--no-etcd]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { assertNothingLost, leaderOf, voters, Writer } from "../lab/cluster/managers.ts";
import { pause } from "../lab/cluster/wait.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import { measureEtcdFailover } from "./peers/etcd_failover.ts";
import { median, percentile, spread } from "./statistics.ts";

/** Maximum random addition to the rest between a healthy cluster and the next fault. */
const LIFE_MS = 500;
/** Pause between two writes of a host, so that a run stays within the quotas of keys and endpoints. */
const PAUSE_MS = 50;
/** How long after the first writes new connections still count as part of the failover. */
const SETTLE_MS = 1_000;

/** A way to lose the leader. */
interface Fault {
  readonly name: string;
  readonly count: number;
  begin(leader: ClusterHost): Promise<unknown>;
  end(leader: ClusterHost): Promise<unknown>;
}

function countOf(name: string, text: string): number {
  if (/^[0-9]+$/.test(text)) return Number(text);
  throw new RangeError(`--${name} ${text} is not a whole number`);
}

/** One failover. */
interface Round {
  /** Until all other hosts write again. */
  readonly tookMs: number;
  /** TCP connections that the other managers have accepted. */
  readonly connections: number;
}

function rest(): Promise<void> {
  return pause(restMs + Math.random() * LIFE_MS);
}

/** The sum of these hosts' `PassiveOpens`. */
function acceptedBy(hosts: readonly ClusterHost[]): number {
  return hosts.reduce((sum, host) => {
    const [names, counts] = Deno.readTextFileSync(host.lab.path("/proc/1/net/snmp")).split("\n")
      .filter((line) => line.startsWith("Tcp:")).map((line) => line.split(" "));
    return sum + Number(counts[names.indexOf("PassiveOpens")]);
  }, 0);
}

async function measure(
  fault: Fault,
  hosts: readonly ClusterHost[],
  writers: readonly Writer[],
): Promise<Round[]> {
  const rounds: Round[] = [];
  for (let round = 1; round <= fault.count; round++) {
    await voters(hosts, 3);
    await Promise.all(writers.map((writer) => writer.goesOn()));
    await rest();
    const leader = await leaderOf(hosts);
    const others = writers.filter((_, index) => hosts[index] !== leader);
    const survivors = hosts.filter((host) => host !== leader);
    const accepted = acceptedBy(survivors);
    const beganMs = performance.now();
    await fault.begin(leader);
    const tookMs = Math.max(...await Promise.all(others.map((writer) => writer.newWriteAtMs()))) -
      beganMs;
    await pause(SETTLE_MS);
    const connections = acceptedBy(survivors) - accepted;
    rounds.push({ tookMs, connections });
    console.log(
      `${fault.name} ${round}: ${leader.name}, all write again after ${Math.round(tookMs)} ms, ` +
        `${connections} new connections`,
    );
    await fault.end(leader);
  }
  return rounds;
}

function figuresOf(times: readonly number[]) {
  const { median, max } = spread(times);
  return {
    median_ms: Math.round(median),
    p90_ms: Math.round(percentile(times, 90)),
    worst_ms: Math.round(max),
  };
}

function summaryOf(rounds: readonly Round[]) {
  if (rounds.length === 0) return undefined;
  return {
    ...figuresOf(rounds.map(({ tookMs }) => tookMs)),
    median_connections: median(rounds.map(({ connections }) => connections)),
  };
}

const { values } = parseArgs({
  options: {
    kills: { type: "string", default: "30" },
    cables: { type: "string" },
    rest: { type: "string", default: "3" },
    "no-etcd": { type: "boolean" },
  },
});
const kills = countOf("kills", values.kills);
const cables = countOf("cables", values.cables ?? values.kills);
const restMs = countOf("rest", values.rest) * 1000;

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
  await Promise.all(hosts.slice(3).map((host) => host.killAgent()));
  const etcd = values["no-etcd"] || cables === 0 ? undefined : figuresOf(
    await measureEtcdFailover(lab, {
      members: managers.map((host) => host.lab),
      client: hosts[3].lab,
      cables,
      pauseMs: PAUSE_MS,
      rest,
    }),
  );
  const ours = summaryOf(afterCables);
  console.log(JSON.stringify({
    bench: "failover",
    kernel: Deno.osRelease(),
    kills,
    cables,
    ...summaryOf([...afterKills, ...afterCables]),
    kill: summaryOf(afterKills),
    cable: ours,
    etcd_cable: etcd,
    cable_to_etcd: ours && etcd && Number((ours.median_ms / etcd.median_ms).toFixed(2)),
    packets_lost: lost.length,
    writes: written,
    writes_lost: 0,
  }));
});
