/** Fills hosts, and measures and limits the CPU of their agents. */
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { pause } from "../../lab/cluster/wait.ts";

const ATTACHES_AT_ONCE = 25;
/** Maximum number of endpoints in one request. */
const PER_REQUEST = 16;
const PERIOD_US = 100_000;

/** CPU time of all threads of a host's agent. It includes the kernel's work for their system calls. */
export function cpuMs(host: ClusterHost): number {
  const tasks = host.lab.path(`/proc/${host.agentPid()}/task`);
  const ofThread = (name: string): number => {
    try {
      return Number.parseInt(Deno.readTextFileSync(`${tasks}/${name}/schedstat`)) / 1e6;
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return 0;
      throw error;
    }
  };
  return [...Deno.readDirSync(tasks)].reduce((sum, { name }) => sum + ofThread(name), 0);
}

/** CPU milliseconds in each second. */
export async function measureIdle(host: ClusterHost, seconds: number): Promise<number> {
  const before = cpuMs(host);
  await pause(seconds * 1000);
  return (cpuMs(host) - before) / seconds;
}

/** Attaches the workloads with the numbers from `from` to below `to`. */
export async function fill(
  host: ClusterHost,
  network: string,
  from: number,
  to: number,
): Promise<void> {
  await host.sh(`seq -f 'netns add w%g' ${from} ${to - 1} | ip -batch -`);
  let next = from;
  await Promise.all(Array.from({ length: ATTACHES_AT_ONCE }, async () => {
    while (next < to) {
      const name = `w${next++}`;
      await host.attachWorkload(name, [network], { name });
    }
  }));
  await host.ready();
}

/** Reserves endpoints without workloads. */
export async function reserve(
  leader: ClusterHost,
  count: number,
  endpointOf: (number: number) => object,
): Promise<void> {
  const all = Array.from({ length: count }, (_, number) => endpointOf(number));
  await Promise.all(Array.from({ length: 8 }, async () => {
    while (all.length > 0) {
      await leader.socket.post("/v1/endpoints", { endpoints: all.splice(0, PER_REQUEST) });
    }
  }));
}

/** Puts the agents of these hosts into one control group with this share of a core, until the result is disposed. */
export function shareCore(hosts: readonly ClusterHost[], share: number): Disposable {
  const isV1 = Deno.readTextFileSync("/proc/self/cgroup").match(/[:,]cpu[:,]/) !== null;
  const parent = isV1 ? "/sys/fs/cgroup/cpu" : "/sys/fs/cgroup";
  const group = `${parent}/agent-bench-${Deno.pid}`;
  const quota = Math.round(share * PERIOD_US);
  Deno.mkdirSync(group);
  if (isV1) Deno.writeTextFileSync(`${group}/cpu.cfs_quota_us`, `${quota}`);
  else Deno.writeTextFileSync(`${group}/cpu.max`, `${quota} ${PERIOD_US}`);
  for (const host of hosts) Deno.writeTextFileSync(`${group}/cgroup.procs`, outerPidOf(host));
  return {
    [Symbol.dispose]() {
      for (const pid of Deno.readTextFileSync(`${group}/cgroup.procs`).match(/\d+/g) ?? []) {
        Deno.writeTextFileSync(`${parent}/cgroup.procs`, pid);
      }
      Deno.removeSync(group);
    },
  };
}

/** The id that an agent has outside the lab's namespace of processes. */
function outerPidOf(host: ClusterHost): string {
  const identityOf = (directory: string): string | null => {
    try {
      const [, inner] = /^NSpid:.*\s(\d+)$/m.exec(Deno.readTextFileSync(`${directory}/status`)) ??
        [];
      return `${Deno.readLinkSync(`${directory}/ns/pid`)} ${inner}`;
    } catch {
      // It is no process, or has ended.
      return null;
    }
  };
  const wanted = identityOf(host.lab.path(`/proc/${host.agentPid()}`));
  const found = [...Deno.readDirSync("/proc")].find(({ name }) =>
    /^\d+$/.test(name) && identityOf(`/proc/${name}`) === wanted
  );
  if (wanted === null || found === undefined) throw new Error(`No agent runs on ${host.name}`);
  return found.name;
}
