// needs: root netns vxlan esp nft
/**
 * From the start of both agents after a power cut to the first reply between their workloads, with and without a leader.
 * The workloads are namespaces, which a unit adds as soon as the agent's socket is there.
 *
 * Usage: scripts/bench offline [--runs N]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { addNamespace, onDisk } from "../e2e/offline/scene.ts";
import { Cluster, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { type Spread, spread } from "./statistics.ts";

const { values } = parseArgs({ options: { runs: { type: "string", default: "5" } } });
const runs = Number(values.runs);
if (!Number.isInteger(runs) || runs < 1) {
  throw new RangeError(`--runs ${values.runs} is not a number above 0`);
}

const format = ({ median, min, max }: Spread): string =>
  `${median.toFixed(1)} s (${min.toFixed(1)}–${max.toFixed(1)})`;

await withHosts(3, async (lab, hosts) => {
  const cluster = await Cluster.form(hosts);
  const [cloud, ...shop] = [cluster.host(1), cluster.host(2), cluster.host(3)] as const;
  const setLine = (state: "up" | "down") =>
    lab.underlay.exec("ip", "link", "set", cloud.lab.port, state);

  /** Resolves with the two workloads when one has answered the other. */
  async function firstReply(network: string) {
    const add = async (host: ClusterHost) => {
      await waitFor("the socket", () => host.socket.get("/v1/self"));
      return await addNamespace(host, host.name, network, "--name", host.name);
    };
    const [stock, till] = await Promise.all([add(shop[0]), add(shop[1])]);
    await till.sh(`ping -c 1 -i 0.02 -w 60 ${stock.ip}`);
    return [stock, till];
  }

  async function secondsAfterPowerCut(network: string, line: "up" | "down"): Promise<number> {
    await setLine(line);
    for (const host of shop) await powerCycle(lab, host);
    const beganMs = performance.now();
    for (const host of shop) host.startAgent();
    const workloads = await firstReply(network);
    const seconds = (performance.now() - beganMs) / 1000;
    await onDisk(
      shop,
      ...workloads.flatMap(({ attachment }) => attachment.interfaces.map((one) => one.endpointId)),
    );
    return seconds;
  }

  const results: Record<string, { readonly led: Spread; readonly alone: Spread }> = {};
  for (const network of ["plain", "encrypted"]) {
    await cloud.createNetwork(network, { encrypted: network === "encrypted" });
    await firstReply(network);
    const [led, alone]: [number[], number[]] = [[], []];
    for (let run = 0; run < runs; run++) {
      led.push(await secondsAfterPowerCut(network, "up"));
      alone.push(await secondsAfterPowerCut(network, "down"));
    }
    results[network] = { led: spread(led), alone: spread(alone) };
    console.log(
      `${network}: ${format(spread(led))} with a leader, ${format(spread(alone))} without one`,
    );
    await setLine("up");
    for (const host of shop) {
      await host.ready();
      await host.must("netns", "rm", host.name);
    }
  }
  console.log(JSON.stringify({ runs, seconds: results }));
});
