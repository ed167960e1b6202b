// needs: root vxlan nft
/**
 * What the connection log costs.
 *
 * 1. The CPU time of short connections and of bulk TCP between two hosts, on networks with and without a log. One thread is both
 *    client and server, so its time includes the kernel's work on both hosts.
 * 2. A search of one day's files, by the agent of a host: its CPU time, its memory, and its longest pause.
 *
 * Usage: scripts/bench connection_log [--pairs N] [--rows traffic|search]
 *
 * @module
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { Disk, sum } from "../../src/host/connections/testing/disk.ts";
import { STATE_DIR, withCluster } from "../lab/cluster/cluster.ts";
import { median } from "./statistics.ts";

const { values } = parseArgs({
  args: Deno.args,
  options: { pairs: { type: "string", default: "11" }, rows: { type: "string" } },
});

const NETWORKS = {
  open: [],
  logged: ["--log-connections"],
  counted: ["--default", "count"],
  both: ["--default", "count", "--log-connections"],
};
const DAY_MS = 86_400_000;

/** Prints the microseconds for each connection, or for each megabyte. */
const LOAD = `import ctypes, os, socket, sys, time
def enter(path): assert ctypes.CDLL(None).setns(os.open(path, os.O_RDONLY), 0) == 0
client, server, address, kind = sys.argv[1:]
enter(server); listener = socket.create_server((address, 5432)); enter(client)
def connect():
    c = socket.socket(); c.connect((address, 5432)); return c, listener._accept()[0]
start = time.thread_time()
if kind == "short":
    for count in range(1, 2001):
        c, s = connect(); c.send(bytes(64)); os.write(s, os.read(s, 64)); c.recv(64); os.close(s); c.close()
else:
    (c, s), block, count = connect(), bytearray(62500), 1000
    for _ in range(16 * count):
        left = c.send(block)
        while left > 0: left -= os.readv(s, [block])
    os.close(s)
print((time.thread_time() - start) * 1e6 / count)`;

function formatRatios(times: readonly number[], base: readonly number[]): string {
  const ratios = times.map((one, at) => one / base[at]);
  return `${median(ratios).toFixed(2)} (${Math.min(...ratios).toFixed(2)}–${
    Math.max(...ratios).toFixed(2)
  })`;
}

async function measureTraffic({ hosts: [one, two] }): Promise<void> {
  const addresses = {};
  for (const [name, options] of Object.entries(NETWORKS)) {
    await one.must("network", "create", name, ...options);
    await one.must("rule", "add", name, "--from", "any", "--to", "any");
    await one.addWorkload(name, [name]);
    addresses[name] = (await two.addWorkload(name, [name])).ip;
  }
  for (const [kind, unit] of [["short", "connection"], ["bulk", "MB"]]) {
    const times = Object.fromEntries(Object.keys(NETWORKS).map((name) => [name, []]));
    for (let pair = 0; pair < Number(values.pairs); pair++) {
      for (const name of Object.keys(NETWORKS)) {
        const paths = [one, two].map((host) => host.lab.path(`/run/netns/${name}`));
        const args = ["-S", "-c", LOAD, ...paths, addresses[name], kind];
        const { stdout, success } = await new Deno.Command("python3", { args, stderr: "inherit" })
          .output();
        assert(success);
        times[name].push(Number(new TextDecoder().decode(stdout)));
      }
    }
    for (const [name, own] of Object.entries(times)) {
      console.log(
        `${kind} ${name}: ${median(own).toFixed(0)} µs per ${unit}; ${
          formatRatios(own, times.counted)
        } times ` +
          `--default count; ${formatRatios(own, times.open)} times --default allow`,
      );
    }
  }
  const { items } = JSON.parse(await one.must("connections", "both", "--since", "1h", "--json"));
  assert.equal(items[0].connections, 2001 * Number(values.pairs), "the log has every connection");
}

async function measureSearch({ hosts: [one, two] }, kinds: number): Promise<void> {
  const network = await one.createNetwork(`day${kinds}`);
  using disk = new Disk();
  disk.nowMs = Date.now() - DAY_MS - 30_000;
  const sink = disk.open(network);
  const random = () => Math.floor(Math.random() * 1e6);
  for (let minute = 0; minute < 1440; minute++) {
    await disk.pass(
      sink,
      Array.from({ length: kinds }, (_, at) =>
        sum(`web-${at}`, "db", {
          sentBytes: random(),
          receivedBytes: random(),
          sentPackets: random(),
        })),
    );
  }
  sink.end();
  await disk.logs.flush();
  await two.sh(
    `mkdir -p ${STATE_DIR}/connections && cp -a ${disk.root}/* ${STATE_DIR}/connections/`,
  );
  const bytes = disk.files("", network).reduce(
    (total, path) => total + Deno.statSync(path).size,
    0,
  );
  const read = (name) => Deno.readTextFileSync(two.lab.path(`/proc/${two.agentPid()}/${name}`));
  const cpuMs = () =>
    read("stat").split(" ").slice(13, 15).reduce((total, ticks) => total + 10 * ticks, 0);
  const residentMb = () => Number(/VmRSS:\s*(\d+)/.exec(read("status"))[1]) / 1000;
  for (const files of ["with summaries", "without summaries"]) {
    const [before, startMb, startMs] = [cpuMs(), residentMb(), performance.now()];
    let [isSearching, longestMs, peakMb] = [true, 0, startMb];
    const searching = one.must(
      "connections",
      network.name,
      "--since",
      "25h",
      "--to",
      "db",
      "--json",
    )
      .finally(() => isSearching = false);
    while (isSearching) {
      // Any request has to wait for the agent's thread.
      const askedMs = performance.now();
      await two.socket.get("/v1/attachments");
      longestMs = Math.max(longestMs, performance.now() - askedMs);
      peakMb = Math.max(peakMb, residentMb());
      await new Promise((resolve) => setTimeout(resolve, 30));
    }
    const { items, gaps } = JSON.parse(await searching);
    const found = items.reduce((total, { connections }) => total + connections, 0);
    console.log(
      `${kinds} kinds, ${(bytes / 1e6).toFixed(1)} MB, ${files}: ${
        (performance.now() - startMs).toFixed(0)
      } ms, ` +
        `${cpuMs() - before} ms of CPU, ${
          (peakMb - startMb).toFixed(0)
        } MB more memory, slowest other request ` +
        `${longestMs.toFixed(0)} ms; found ${found} of ${1440 * kinds}; gaps: ${
          gaps.map(({ reason }) => reason)
        }`,
    );
    await two.sh(`rm -f ${STATE_DIR}/connections/*/*.summary.gz`);
  }
}

await withCluster(2, async (cluster) => {
  if (values.rows !== "search") await measureTraffic(cluster);
  if (values.rows !== "traffic") {
    for (const kinds of [100, 1000]) await measureSearch(cluster, kinds);
  }
});
