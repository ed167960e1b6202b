// needs: root vxlan nft
/**
 * The cost of a DNS lookup among 10 and among 1,000 records. One host has a network of each size, and `dnsperf` asks them in turn.
 * Half of the records are wildcards. Half of each kind point to an address, and the others to a workload.
 *
 * Usage: scripts/bench records [--pairs N] [--seconds N]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { type ClusterHost, withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { median, spread } from "./statistics.ts";

const [FEW, MANY] = [10, 1000];

const { values } = parseArgs({
  args: Deno.args,
  options: { pairs: { type: "string", default: "5" }, seconds: { type: "string", default: "1" } },
});

/** Creates a network with this many records. The result asks for all of them, and gives the microseconds for each answer. */
async function setUp(host: ClusterHost, count: number): Promise<() => Promise<number>> {
  const network = `records${count}`;
  await host.createNetwork(network);
  const client = await host.addWorkload(network, [network], { name: "web" });
  const records = Array.from({ length: count }, (_, at) => ({
    name: `${at % 2 === 0 ? "www" : "*"}.customer${at}.example`,
    to: [at % 4 < 2 ? "192.0.2.20" : "web"],
  }));
  await host.socket.patch(`/v1/networks/${network}`, { records });
  const questions = `/run/${network}.questions`;
  Deno.writeTextFileSync(
    host.lab.path(questions),
    records.map((_, at) => `www.customer${at}.example A\n`).join(""),
  );
  const [server] = client.attachment.dns.nameservers;
  await waitFor("the records", async () => {
    const said = await client.sh(`dig +short +tries=1 +time=1 @${server} www.customer0.example`);
    return said.trim() === "192.0.2.20";
  });
  return async () => {
    const said = await client.sh(`dnsperf -s ${server} -d ${questions} -l ${values.seconds}`);
    if (!/Queries lost: +0 /.test(said) || !/NOERROR \d+ \(100.00%\)/.test(said)) {
      throw new Error(`Not all questions on ${network} were answered:\n${said}`);
    }
    return 1e6 / Number(/Queries per second: +([\d.]+)/.exec(said)?.[1]);
  };
}

await withCluster(1, async ({ manager }) => {
  const [askFew, askMany] = [await setUp(manager, FEW), await setUp(manager, MANY)];
  // What is slow the first time is no part of the comparison.
  for (const ask of [askFew, askMany]) await ask();
  const pairs: { few: number; many: number }[] = [];
  for (let turn = 1; turn <= Number(values.pairs); turn++) {
    // In the order A B B A, a drift of the machine's speed weighs on both alike.
    const [a, b, c, d] = [await askFew(), await askMany(), await askMany(), await askFew()];
    const [few, many] = [(a + d) / 2, (b + c) / 2];
    pairs.push({ few, many });
    console.log(
      `pair ${turn}: ${few.toFixed(1)} µs among ${FEW} records, ${
        many.toFixed(1)
      } µs among ${MANY}`,
    );
  }
  console.log(JSON.stringify({
    bench: "records",
    kernel: Deno.osRelease(),
    lookupUsAmong10: median(pairs.map(({ few }) => few)),
    lookupUsAmong1000: median(pairs.map(({ many }) => many)),
    ratio: spread(pairs.map(({ few, many }) => many / few)),
  }));
});
