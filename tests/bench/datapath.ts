// needs: root netns vxlan rules
/**
 * An overlay network of ours against the same VXLAN set up by hand with `ip` and `bridge`, between
 * the same two hosts, in turn. What counts are the ratios within each pair of runs.
 *
 * Usage: scripts/bench datapath [--rows NAME,…] [--pairs N] [--seconds N] [--pings N]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { type ClusterHost, withCluster, withHosts } from "../lab/cluster/cluster.ts";
import { ruleRows } from "./datapath/rules.ts";
import { ipv6Rows } from "./datapath/ipv6.ts";
import { differences } from "./kernel_settings.ts";
import {
  type Path,
  roundTrips,
  startDiscarder,
  startReceivers,
  tcpThroughput,
} from "./load/traffic.ts";
import { report, runPair, runPairs, type Titles } from "./pairs.ts";
import { HAND_MADE_WORKLOAD, handMadeAddress, setUpByHand } from "./peers/hand_made.ts";
import { makePodPaths } from "./peers/hand_made_pods.ts";
import { packetTurn, streamTurn, takeTurns } from "./turns.ts";

const titles: Titles = {
  tcp1: ["TCP, 1 stream, Gbit/s", 2],
  tcp4: ["TCP, 4 streams, Gbit/s", 2],
  pps: ["packets of 64 bytes, 1000/s", 1],
  p50_latency: ["round trip, p50, µs", 2],
  p99_latency: ["round trip, p99, µs", 2],
};

const podTitles: Titles = { pod_tcp1: ["pod to pod, TCP, Gbit/s", 2] };

const podPacketTitles: Titles = {
  pod_pps: ["pod to pod, packets, 1000/s", 1],
  pod_flannel_pps: ["the same, flannel's rules", 1],
};

const NETWORK = "bench";
const OUR_WORKLOAD = "our-work";

interface Options {
  readonly pairs: number;
  readonly seconds: number;
  readonly pings: number;
  /** Absent: all. */
  readonly rows?: readonly string[];
}

function parse(args: string[]): Options {
  const { values } = parseArgs({
    args,
    options: {
      pairs: { type: "string", default: "15" },
      seconds: { type: "string", default: "1" },
      pings: { type: "string", default: "3000" },
      rows: { type: "string" },
    },
  });
  const { pairs, seconds, pings } = values;
  const rows = values.rows?.split(",");
  return { pairs: Number(pairs), seconds: Number(seconds), pings: Number(pings), rows };
}

/** Both networks between the same two hosts. */
async function makePaths(one: ClusterHost, two: ClusterHost): Promise<readonly [Path, Path]> {
  await one.createNetwork(NETWORK);
  await one.addWorkload(OUR_WORKLOAD, [NETWORK]);
  const workload = await two.addWorkload(OUR_WORKLOAD, [NETWORK]);
  const mtuBytes = workload.attachment.interfaces[0]?.mtuBytes;
  if (mtuBytes === undefined) throw new Error("The workload has no interface");
  const left = { host: one.lab, number: 1 };
  const right = { host: two.lab, number: 2 };
  await setUpByHand(left, right, mtuBytes);
  const ends = { from: one.lab, to: two.lab };
  return [
    { label: "ours", ...ends, netns: OUR_WORKLOAD, ip: workload.ip },
    { label: "by hand", ...ends, netns: HAND_MADE_WORKLOAD, ip: handMadeAddress(right) },
  ];
}

async function showDifferences(one: ClusterHost): Promise<void> {
  const lines = await differences(
    { host: one.lab, sandbox: `agent-${NETWORK}`, workload: OUR_WORKLOAD },
    { host: one.lab, sandbox: "hand-box", workload: HAND_MADE_WORKLOAD },
  );
  console.log(
    lines.length === 0
      ? "devices and sysctls: the same"
      : "devices and sysctls: the same but for (ours / by hand)",
  );
  for (const line of lines) console.log(`  ${line}`);
}

type Figures = Record<string, number>;

function plainRows({ pairs, seconds, pings }: Options): Promise<Figures> {
  return withCluster(2, async (cluster) => {
    const paths = await makePaths(cluster.host(1), cluster.host(2));
    await showDifferences(cluster.host(1));
    for (const path of paths) await startReceivers(path);
    for (const path of paths) await startDiscarder(path);
    const [ours, byHand] = paths;
    const measurements = [tcpThroughput(4, seconds), roundTrips(pings)];
    // What is slow the first time (caches, a route, a TCP metric) is no part of the comparison.
    await runPair(paths, measurements);
    const streams = await takeTurns(streamTurn, ours, { tcp1: byHand }, { pairs, seconds });
    const packets = await takeTurns(packetTurn, ours, { pps: byHand }, { pairs, seconds });
    const others = await runPairs(paths, measurements, { pairs, titles });
    return report(others.map((pair, at) => ({ ...pair, ...streams[at], ...packets[at] })), titles);
  });
}

function podRows({ pairs, seconds }: Options): Promise<Figures> {
  return withHosts(6, async (_lab, hosts) => {
    const { ours, byHand } = await makePodPaths(hosts);
    for (const path of [ours, byHand]) await startDiscarder(path);
    return report(
      await takeTurns(streamTurn, ours, { pod_tcp1: byHand }, { pairs, seconds }),
      podTitles,
    );
  });
}

function podPacketRows(options: Options): Promise<Figures> {
  return withHosts(6, async (_lab, hosts) => {
    const { ours, byHand, flannel } = await makePodPaths(hosts);
    for (const path of [ours, byHand, flannel]) await startReceivers(path);
    const baselines = { pod_pps: byHand, pod_flannel_pps: flannel };
    return report(await takeTurns(packetTurn, ours, baselines, options), podPacketTitles);
  });
}

/** Each has hosts of its own. */
const ROWS: Record<string, (options: Options) => Promise<Figures>> = {
  plain: plainRows,
  pods: podRows,
  "pod-packets": podPacketRows,
  rules: ruleRows,
  ipv6: ipv6Rows,
};

const options = parse(Deno.args);
const { pairs, rows = Object.keys(ROWS) } = options;
const unknown = rows.find((name) => !Object.hasOwn(ROWS, name));
if (unknown !== undefined) {
  throw new Error(`There are no rows "${unknown}"; there are ${Object.keys(ROWS).join(", ")}`);
}
const kernel = Deno.osRelease();
console.log(`kernel ${kernel}; ${pairs} pairs, the order swapped from pair to pair`);
const figures: Figures = {};
for (const name of rows) Object.assign(figures, await ROWS[name](options));
console.log(JSON.stringify({ bench: "datapath", kernel, pairs, ...figures }));
