/** Workloads start one after the other, each on a different host of one large network. */
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { Members } from "../scale/members.ts";
import { places } from "../scale/places.ts";
import { median } from "../statistics.ts";
import { cpuMs } from "./hosts.ts";

const HOSTS = 200;
const STARTS = 30;
const ROWS = 3;

/** The leader's CPU counts until all hosts know the last workload. */
export function measureStarts() {
  return withHosts(1, async (lab, hosts) => {
    await Cluster.form(hosts);
    const [leader] = hosts;
    const members = await Members.open(lab, hosts, HOSTS);
    await members.join(`${leader.address}:7443`, (await leader.createToken({ uses: HOSTS })).token);
    await members.start();
    await leader.createNetwork("wide", { subnet: "10.80.0.0/16" });
    let endpoints = 0;
    const start = async (some: readonly number[], atOnce: number): Promise<void> => {
      const jobs = some.map((place) => ({ place, network: "wide" }));
      endpoints += jobs.length;
      if (await members.attach(jobs, atOnce) > 0) throw new Error("A workload was not attached");
    };
    await start(places(HOSTS), 32);
    await members.quiet();
    await members.checked();
    const rows = [];
    while (rows.length < ROWS) {
      const [beforeMs, beganMs] = [cpuMs(leader), performance.now()];
      await start(places(STARTS).map((place) => place + rows.length * STARTS), 1);
      const startedMs = performance.now() - beganMs;
      await members.informed("wide", HOSTS, endpoints);
      rows.push({
        cpuMs: cpuMs(leader) - beforeMs,
        startedMs,
        knownMs: performance.now() - beganMs,
      });
      await members.quiet();
    }
    return {
      leader_cpu_ms: median(rows.map((row) => row.cpuMs)),
      all_started_s: median(rows.map((row) => row.startedMs)) / 1000,
      known_to_all_s: median(rows.map((row) => row.knownMs)) / 1000,
    };
  });
}
