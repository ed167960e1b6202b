// needs: root vxlan nft
/**
 * New outbound connections a second, from a network with `--max-connections 5000` and from one without a limit. The kernel walks
 * through a limit's open connections, so each is measured with none and with 4,000 of them. Each connection echoes one byte.
 *
 * Usage: scripts/bench connections [--pairs N] [--connections N]
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Cluster, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { median, spread } from "./statistics.ts";

const LOAD = `python3 -S ${
  fileURLToPath(new URL("../lab/traffic/connections.py", import.meta.url))
}`;
const [LIMIT, HELD] = [5000, 4000];

const { values } = parseArgs({
  args: Deno.args,
  options: {
    pairs: { type: "string", default: "3" },
    connections: { type: "string", default: "1000" },
  },
});

await withHosts(2, async (_, [host, outside]) => {
  await Cluster.form([host]);
  const pairs = Number(values.pairs);
  // A port for each run, so that closed connections do not use up the source ports.
  let port = 7000;
  await host.must("network", "create", "free");
  await host.must("network", "create", "limited", "--max-connections", `${LIMIT}`);
  for (const name of ["limited", "free"]) await host.must("netns", "add", name, name);
  await host.sh("ip netns exec agent_gateway nft list table inet agent_limits");
  const measure = async (name: string, held: number) => {
    outside.start(`${LOAD} serve ${++port}`.split(" "), { output: "null" });
    await waitFor("the server", async () => await outside.sh(`ss -Hltn sport = ${port}`) !== "");
    const said = await host.sh(
      `ip netns exec ${name} ${LOAD} churn ${outside.address} ${port} ${held} ${values.connections}`,
    );
    const [perSecond, refused] = said.split(" ").map(Number);
    return { perSecond, refused };
  };
  for (const held of [0, HELD]) {
    const runs = [];
    for (let turn = 1; turn <= pairs; turn++) {
      const [free, limited] = [await measure("free", held), await measure("limited", held)];
      runs.push({ free: free.perSecond, limited: limited.perSecond, refused: limited.refused });
      console.log(
        `${held} open, pair ${turn}: ${free.perSecond}/s, and ${limited.perSecond}/s with the limit`,
      );
    }
    console.log(JSON.stringify({
      bench: "connections",
      kernel: Deno.osRelease(),
      open: held,
      perSecondWithoutLimit: median(runs.map(({ free }) => free)),
      perSecondWithLimit: median(runs.map(({ limited }) => limited)),
      ratio: spread(runs.map(({ free, limited }) => limited / free)),
      refused: runs.reduce((sum, { refused }) => sum + refused, 0),
    }));
  }
});
