/**
 * The IPv6 rows of `datapath`: a network with `--ipv6` against the network by hand with IPv6 addresses.
 *
 * @module
 */
import { present } from "../../../src/base/mod.ts";
import { withCluster } from "../../lab/cluster/cluster.ts";
import {
  packetRate,
  type Path,
  prefixed,
  roundTrips,
  startReceivers,
  tcpThroughput,
} from "../load/traffic.ts";
import { report, runPair, runPairs, type Titles } from "../pairs.ts";
import {
  addIpv6ByHand,
  HAND_MADE_WORKLOAD,
  handMadeAddress6,
  setUpByHand,
} from "../peers/hand_made.ts";

const titles: Titles = {
  ipv6_tcp1: ["IPv6, TCP, 1 stream, Gbit/s", 2],
  ipv6_pps: ["IPv6, packets, 1000/s", 1],
  ipv6_p50_latency: ["IPv6, round trip, p50, µs", 2],
  ipv6_p99_latency: ["IPv6, round trip, p99, µs", 2],
};

const NETWORK = "bench";
const OUR_WORKLOAD = "our-work";

/** Prints the rows, and returns their ratios. */
export function ipv6Rows(
  { pairs, seconds, pings }: {
    readonly pairs: number;
    readonly seconds: number;
    readonly pings: number;
  },
): Promise<Record<string, number>> {
  return withCluster(2, async (cluster) => {
    const [one, two] = [cluster.host(1), cluster.host(2)];
    await one.createNetwork(NETWORK, { ipv6: true });
    await one.addWorkload(OUR_WORKLOAD, [NETWORK]);
    const { ip6, mtuBytes } =
      (await two.addWorkload(OUR_WORKLOAD, [NETWORK])).attachment.interfaces[0];
    const [left, right] = [{ host: one.lab, number: 1 }, { host: two.lab, number: 2 }];
    await setUpByHand(left, right, mtuBytes);
    await addIpv6ByHand(left, right);
    const ends = { from: one.lab, to: two.lab };
    const paths: readonly [Path, Path] = [
      { label: "ours", ...ends, netns: OUR_WORKLOAD, ip: present(ip6, "The IPv6 address") },
      { label: "by hand", ...ends, netns: HAND_MADE_WORKLOAD, ip: handMadeAddress6(right) },
    ];
    for (const path of paths) await startReceivers(path);
    const measurements = [tcpThroughput(1, seconds), packetRate(seconds), roundTrips(pings)].map((
      one,
    ) => prefixed("ipv6", one));
    await runPair(paths, measurements);
    return report(await runPairs(paths, measurements, { pairs, titles }), titles);
  });
}
