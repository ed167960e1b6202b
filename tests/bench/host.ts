// needs: root netns vxlan
/**
 * What one worker spends on one more workload, and on none, as it fills. All workloads are on one network, and have a
 * way out.
 *
 * Usage: scripts/bench host [--workloads N,N] [--tries N] [--idle-seconds N]
 *
 * @module
 */
import { parseArgs } from "node:util";
import { type ClusterHost, withCluster } from "../lab/cluster/cluster.ts";
import { pause } from "../lab/cluster/wait.ts";
import { cpuMs, fill, measureIdle } from "./changes/hosts.ts";
import { median } from "./statistics.ts";

const NETWORK = "full";
/** How long after a change its work is still counted: the reports, and the second look at the gateway. */
const AFTERMATH_MS = 400;

async function measureChange(host: ClusterHost, tries: number) {
  const attaches: number[] = [];
  const detaches: number[] = [];
  for (let count = 0; count < tries; count++) {
    const before = cpuMs(host);
    const workload = await host.attachWorkload("extra", [NETWORK]);
    await pause(AFTERMATH_MS);
    const between = cpuMs(host);
    await workload.detach();
    await pause(AFTERMATH_MS);
    attaches.push(between - before);
    detaches.push(cpuMs(host) - between);
  }
  return { attachMs: median(attaches), detachMs: median(detaches) };
}

const { values } = parseArgs({
  options: {
    workloads: { type: "string", default: "50,500" },
    tries: { type: "string", default: "15" },
    // This time contains one full check.
    "idle-seconds": { type: "string", default: "30" },
  },
});
const tries = Number(values.tries);

await withCluster(2, async (cluster) => {
  const host = cluster.host(2);
  await cluster.manager.createNetwork(NETWORK, { subnet: "10.80.0.0/20" });
  await host.sh("ip netns add extra");
  const rows = [];
  let have = 0;
  for (const workloads of values.workloads.split(",").map(Number)) {
    await fill(host, NETWORK, have, workloads);
    // Otherwise the first size would pay for compiling the code.
    if (have === 0) await measureChange(host, tries);
    have = workloads;
    const idleMs = await measureIdle(host, Number(values["idle-seconds"]));
    const { attachMs, detachMs } = await measureChange(host, tries);
    console.log(
      `${workloads} workloads, CPU ms: one more attach ${attachMs.toFixed(0)}, ` +
        `its detach ${detachMs.toFixed(0)}, an idle second ${idleMs.toFixed(1)}`,
    );
    rows.push({ workloads, attach_ms: attachMs, detach_ms: detachMs, idle_ms_per_s: idleMs });
  }
  const ratio = (rows.at(-1)?.attach_ms ?? NaN) / (rows[0]?.attach_ms ?? NaN);
  console.log(`one more attach, the last size ÷ the first: ${ratio.toFixed(2)}`);
  console.log(JSON.stringify(
    { bench: "host", kernel: Deno.osRelease(), attach_ratio: ratio, rows },
    (_, value) => typeof value === "number" ? Number(value.toFixed(2)) : value,
  ));
});
