// needs: root netns vxlan
/**
 * What idle agents cost: a lone manager, a worker, and a worker on a metered link. Each has a workload on one network.
 * Beside them are a crowd of eight workers that share three networks, and a cluster with two spokes behind NATs.
 * The manager's state directory is an ext4 file system of its own, so its bytes are those that a disk gets.
 *
 * Usage: scripts/bench idle [--seconds N] [--hosts N] [--networks N] [--no-spokes] [--quick]
 *
 * `--quick` is a trial: its figures include the end of the set-up.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { LONE_TICK_MS } from "../../src/manager/cluster/timekeeper.ts";
import { METERED_LABEL } from "../../src/protocol/mod.ts";
import { AGENT, Cluster, type ClusterHost, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { memoryOf } from "./agent_process.ts";
import { costOf, read, round, sleep } from "./idle/counters.ts";

const YEAR_S = 365 * 24 * 3_600;
const SECTOR_BYTES = 512;
/** How many entries are weighed. */
const ENTRIES = 10;
/** Number of endpoints that a host of the crowd has on each network. */
const ENDPOINTS = 8;

const { values } = parseArgs({
  options: {
    seconds: { type: "string" },
    hosts: { type: "string", default: "8" },
    networks: { type: "string", default: "3" },
    "no-spokes": { type: "boolean", default: false },
    quick: { type: "boolean", default: false },
  },
});
/** Whole periods of the metered pace, and of the checks of the kernel. */
const seconds = Number(values.seconds ?? (values.quick ? 40 : 120));
if (!(seconds >= 1)) throw new RangeError(`--seconds ${values.seconds} is not a number above 0`);
const [crowdSize, networkCount] = (["hosts", "networks"] as const).map((name) => {
  if (/^[1-9]\d?$/.test(values[name])) return Number(values[name]);
  throw new RangeError(`--${name} ${values[name]} is not a number from 1 to 99`);
});
/** By then the spare connections of the set-up are closed, and the manager has written the time once. */
const settleS = values.quick ? 20 : 80;

/** Runs beside the main cluster, in the guest if this kernel has no ESP. */
async function measureSpokes(): Promise<object> {
  const pathOf = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));
  const { success, stdout } = await new Deno.Command(pathOf("../../scripts/lab"), {
    args: [
      ...["--needs", "root vxlan esp nft", "--", "env", `AGENT=${AGENT}`, Deno.execPath()],
      ...[
        "run",
        "-A",
        "--quiet",
        "--no-check",
        pathOf("idle/spoke.ts"),
        `${settleS}`,
        `${seconds}`,
      ],
    ],
    stderr: "inherit",
  }).output();
  const text = new TextDecoder().decode(stdout).trim();
  if (!success) throw new Error(`The spokes could not be measured: ${text}`);
  return JSON.parse(text.slice(text.lastIndexOf("\n") + 1));
}

/** Puts each host on all networks, with one workload and more reserved endpoints. Checks treat both alike. */
async function populate(manager: ClusterHost, crowd: readonly ClusterHost[]): Promise<void> {
  for (let number = 0; number < networkCount; number++) {
    const network = `net${number}`;
    await manager.createNetwork(network, { subnet: `10.${100 + number}.0.0/16` });
    for (const host of crowd) {
      await host.addWorkload(`on-${network}`, [network]);
      const endpoints = Array(ENDPOINTS - 1).fill({ network, node: host.name });
      await manager.socket.post("/v1/endpoints", { endpoints });
    }
  }
}

/** Mounts a disk as the state directory. Returns a function that gives the bytes written to it, with all that is pending. */
async function mountDisk(host: ClusterHost): Promise<() => Promise<number>> {
  const device = await host.sh(`set -e
    mkdir /run/runtime && mount --bind ${STATE_DIR}/runtime.shared /run/runtime
    truncate -s 64M /run/disk
    mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 /run/disk
    mount -o loop /run/disk ${STATE_DIR} && ln -s /run/runtime ${STATE_DIR}/runtime
    findmnt -n -t ext4 -o SOURCE ${STATE_DIR}`);
  const path = `/sys/block/${device.trim().replace("/dev/", "")}/stat`;
  return async () => {
    await host.sh(`sync -f ${STATE_DIR}`);
    return Number(Deno.readTextFileSync(path).trim().split(/\s+/)[6]) * SECTOR_BYTES;
  };
}

const measuringSpokes = values["no-spokes"] ? Promise.resolve({}) : measureSpokes();
// A failure is thrown inside the lab, which then closes.
measuringSpokes.catch(() => {});

await withHosts(3 + crowdSize, async (_lab, hosts) => {
  const written = await mountDisk(hosts[0]);
  const cluster = await Cluster.form(hosts);
  const { manager } = cluster;
  const { key, value } = METERED_LABEL;
  await manager.must("node", "update", cluster.host(3).name, "--label", `${key}=${value}`);
  await manager.createNetwork("shop");
  for (const host of hosts.slice(0, 3)) await host.addWorkload(`on-${host.name}`, ["shop"]);
  await populate(manager, hosts.slice(3));
  await sleep(settleS);

  const groups = [[hosts[0]], [hosts[1]], [hosts[2]], hosts.slice(3)];
  const readAll = () => Promise.all(groups.map((group) => Promise.all(group.map(read))));
  // In this order, because the first look at the agent's lock file writes its time of access.
  const before = await readAll();
  const writtenBefore = await written();
  await sleep(seconds);
  const [ofManager, worker, metered, crowd] = (await readAll()).map((after, at) =>
    costOf(before[at], after, seconds)
  );
  const idleBytes = await written() - writtenBefore;

  const rssMb = round(memoryOf(manager).rssMb, 0);

  // A run of minutes falls between two writes of the time. So a small entry is weighed, and counted as often.
  const entriesBefore = await written();
  for (let count = 0; count < ENTRIES; count++) {
    await manager.socket.patch(`/v1/nodes/${manager.name}`, { labels: { count: `${count}` } });
    await written();
  }
  const entryBytes = (await written() - entriesBefore) / ENTRIES;
  const tickS = LONE_TICK_MS / 1000;
  const bytesPerS = idleBytes / seconds + (seconds < tickS ? entryBytes / tickS : 0);
  const diskGb = round(bytesPerS * YEAR_S / 1e9, 1);

  const spokes = await measuringSpokes;
  console.table({ "lone manager": ofManager, worker, "metered worker": metered, crowd, ...spokes });
  console.log(`The manager writes ${diskGb} GB a year to its disk, and has ${rssMb} MB of memory.`);
  console.log(JSON.stringify({
    seconds,
    manager: {
      ...ofManager,
      disk_gb_per_year: diskGb,
      entry_kb: round(entryBytes / 1e3, 0),
      written_kb: round(idleBytes / 1e3, 0),
      rss_mb: rssMb,
    },
    worker: { ...worker, rss_mb: round(memoryOf(hosts[1]).rssMb, 0) },
    metered,
    crowd: { ...crowd, wire_ratio: round(crowd.wire_gb_per_month / worker.wire_gb_per_month, 2) },
    ...spokes,
  }));
});
