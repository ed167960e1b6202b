/** The pulled cables of `failover.ts`, for etcd with its default timeouts. */
import { fileURLToPath } from "node:url";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestHost, TestLab } from "../../lab/hosts.ts";
import { EtcdCluster, etcdProgram } from "./etcd.ts";

const VALUE_BYTES = 255;

interface EtcdFailoverOptions {
  readonly members: readonly TestHost[];
  readonly client: TestHost;
  readonly cables: number;
  /** Between two writes to one member. */
  readonly pauseMs: number;
  /** Waits between a healthy cluster and the next fault. */
  readonly rest: () => Promise<void>;
}

/** The times until both other members acknowledge a new write, in ms. */
export async function measureEtcdFailover(
  lab: TestLab,
  { members, client, cables, pauseMs, rest }: EtcdFailoverOptions,
): Promise<number[]> {
  // In memory, like the agents' state.
  const directory = Deno.makeTempDirSync({ dir: "/dev/shm", prefix: "bench-failover-" });
  try {
    const cluster = await EtcdCluster.start(members, {
      program: await etcdProgram(),
      directory: `${directory}/etcd`,
    });
    const [plan, log] = [`${directory}/plan.json`, `${directory}/writes`];
    const servers = members.map((host) => cluster.serverOf(host));
    Deno.writeTextFileSync(
      plan,
      JSON.stringify({ servers, put: EtcdCluster.put(VALUE_BYTES), pauseMs }),
    );
    const writers = fileURLToPath(new URL("etcd_writers.ts", import.meta.url));
    client.spawn([Deno.execPath(), "run", "-A", "--no-check", "--quiet", writers, plan, log], {
      output: "inherit",
    });
    // As for the agent, the second answer counts: the first may have been on its way.
    const newWriteAtMs = (host: TestHost, sinceMs: number): Promise<number> =>
      waitFor(
        `a write to etcd on ${host.name}`,
        () =>
          Deno.readTextFileSync(log).split("\n").map((line) => line.split(" ").map(Number))
            .filter(([index, atMs]) => members[index] === host && atMs > sinceMs)[1]?.[1],
      );
    const allWriteAtMs = async (hosts: readonly TestHost[]): Promise<number> =>
      Math.max(...await Promise.all(hosts.map((host) => newWriteAtMs(host, Date.now()))));

    const times: number[] = [];
    while (times.length < cables) {
      await allWriteAtMs(members);
      await rest();
      const { host: address } = await cluster.leader();
      const [leader] = members.filter((host) => host.address === address);
      const beganMs = Date.now();
      await lab.underlay.exec("ip", "link", "set", leader.port, "down");
      times.push(await allWriteAtMs(members.filter((host) => host !== leader)) - beganMs);
      console.log(
        `etcd, cable ${times.length}: ${leader.name}, all write again after ${times.at(-1)} ms`,
      );
      await lab.underlay.exec("ip", "link", "set", leader.port, "up");
    }
    return times;
  } finally {
    await Promise.all([client, ...members].map((host) => host.stop()));
    Deno.removeSync(directory, { recursive: true });
  }
}
