// needs: root netns vxlan
/**
 * How long it takes from `docker run` to the first reply of a different container, asked for by name. On the agent's
 * network that container is on a second host. On a bridge network of Docker it is on the same host. The runs take turns.
 *
 * Usage: scripts/bench containers [--runs N]
 *
 * @module
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { onlyLeft, serve } from "../containers/docker_scene.ts";
import { startDocker, withRuntimeCluster } from "../containers/runtimes.ts";
import type { ClusterHost } from "../lab/cluster/cluster.ts";
import { pause } from "../lab/cluster/wait.ts";
import { inOwnTurns, sideBySide } from "./against/own_turn.ts";
import { withCpuMs } from "./agent_process.ts";
import { median, ratioSpread } from "./statistics.ts";

/** How long the agents get to finish their work on a container, which would otherwise slow down the next run. */
const SETTLE_MS = 300;

const { values } = parseArgs({ options: { runs: { type: "string", default: "20" } } });
const runs = Number(values.runs);
if (!(runs >= 1)) throw new RangeError(`--runs ${values.runs} is not a number above 0`);

async function firstReplyMs(host: ClusterHost, network: string, server: string): Promise<number> {
  const output = await host.sh(`date +%s%3N
    docker run --rm --network ${network} busybox wget -qO- http://${server}/ | { read -r page; date +%s%3N; echo $page; }`);
  const [beganMs, repliedMs, page] = output.split("\n");
  assert.equal(page, server, "the first try is answered");
  await pause(SETTLE_MS);
  return Number(repliedMs) - Number(beganMs);
}

await withRuntimeCluster(2, async (cluster) => {
  const [far, host] = [cluster.host(1), cluster.host(2)];
  await far.createNetwork("shop");
  for (const one of cluster.hosts) {
    await startDocker(one);
    await one.must("docker", "enable");
  }
  await serve(far, "web", "--network shop");
  // Both networks have a container on this host already.
  await serve(host, "neighbour", "--network shop");
  await host.sh("docker network create own");
  await serve(host, "near", "--network own");
  await onlyLeft(cluster, "neighbour", "web");
  // The setup of a second cluster must not run beside the first turns.
  await sideBySide(1, () => pause(SETTLE_MS));
  const pairs = await inOwnTurns(runs, async () => {
    const [ours, cpuMs] = await withCpuMs(cluster.hosts, () => firstReplyMs(host, "shop", "web"));
    return { ours, cpuMs, byHand: await firstReplyMs(host, "own", "near") };
  });
  const ratio = ratioSpread(pairs);
  console.log(`ratios of ${runs} pairs: ${ratio.min.toFixed(2)} to ${ratio.max.toFixed(2)}`);
  console.log(JSON.stringify({
    bench: "containers",
    kernel: Deno.osRelease(),
    runs,
    agent_ms: median(pairs.map(({ ours }) => ours)),
    bridge_ms: median(pairs.map(({ byHand }) => byHand)),
    agents_cpu_ms: Math.round(pairs.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / runs),
    first_reply_ratio: Number(ratio.median.toFixed(3)),
  }));
});
