import type { ClusterHost } from "../../lab/cluster/cluster.ts";

const HOUR_S = 3_600;
const MONTH_S = 30 * 24 * HOUR_S;
/** The kernel counts processor time in hundredths of a second. */
const TICKS_PER_S = 100;

export const sleep = (seconds: number) =>
  new Promise((resolve) => setTimeout(resolve, seconds * 1000));

/** Counters of a host's agent and of its link. */
export async function read(host: ClusterHost) {
  // Not from the agent's /proc directory: its main thread visits other network namespaces.
  const links = await host.sh("cat /proc/net/dev");
  const proc = host.lab.path(`/proc/${host.agentPid()}`);
  const text = (name: string) => Deno.readTextFileSync(`${proc}/${name}`);
  const [user = 0, system = 0] = text("stat").replace(/^.*\) /, "").split(" ").slice(11).map(
    Number,
  );
  const link = /eth0:(.*)/.exec(links)?.[1]?.trim().split(/\s+/).map(Number) ?? [];
  const wakeUps = new Map<string, number>();
  for (const { name } of Deno.readDirSync(`${proc}/task`)) {
    try {
      wakeUps.set(
        name,
        Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(text(`task/${name}/status`))?.[1]),
      );
    } catch {
      // The thread has just ended.
    }
  }
  return {
    cpuS: (user + system) / TICKS_PER_S,
    wireBytes: Number(link[0]) + Number(link[8]),
    wakeUps,
  };
}

type Reading = Awaited<ReturnType<typeof read>>;

/** The mean cost of some hosts between two readings of each. */
export function costOf(before: readonly Reading[], after: readonly Reading[], seconds: number) {
  const perSecond = (growth: (from: Reading, to: Reading) => number) =>
    after.reduce((sum, to, at) => sum + growth(before[at], to), 0) / after.length / seconds;
  const wakeUps = perSecond((from, to) =>
    to.wakeUps.entries()
      .reduce((sum, [thread, count]) => sum + count - (from.wakeUps.get(thread) ?? 0), 0)
  );
  return {
    cpu_s_per_hour: round(perSecond((from, to) => to.cpuS - from.cpuS) * HOUR_S, 1),
    wakeups_per_hour: round(wakeUps * HOUR_S, 0),
    wire_gb_per_month: round(
      perSecond((from, to) => to.wireBytes - from.wireBytes) * MONTH_S / 1e9,
      3,
    ),
  };
}

export function round(value: number, places: number): number {
  return Number(value.toFixed(places));
}
