/** Three managers and two workers share a part of one core. Each adds and removes an endpoint without a pause. */
import { Cluster, type ClusterHost, withHosts } from "../../lab/cluster/cluster.ts";
import { leaderOf, managerOf, voters } from "../../lab/cluster/managers.ts";
import { pause } from "../../lab/cluster/wait.ts";
import { median } from "../statistics.ts";
import { reserve, shareCore } from "./hosts.ts";

const SHARE = 0.35;
const ENDPOINTS = 3_000;
/** Without the limit, so that the agents compile their code. */
const WARM_MS = 20_000;
const STEADY_MS = 30_000;
/** A failover that takes longer counts as this. */
const LONGEST_FAILOVER_MS = 40_000;

class Writer {
  /** How long each write took, with all its tries. */
  readonly waitsMs: number[] = [];
  readonly ended: Promise<void>;
  isOn = true;

  constructor(host: ClusterHost) {
    this.ended = this.#run(host);
  }

  async #run({ socket, name }: ClusterHost): Promise<void> {
    let id: string | undefined;
    for (let beganMs = performance.now(); this.isOn;) {
      const key = { "idempotency-key": `${name}-${this.waitsMs.length}` };
      const asked = id === undefined
        ? socket.request("POST", "/v1/networks/red/endpoints", {}, key)
        : socket.request("DELETE", `/v1/endpoints/${id}`, undefined, key);
      const answer = await asked.catch(() => null);
      if (answer === null || answer.status >= 300) {
        await pause(50);
        continue;
      }
      this.waitsMs.push(performance.now() - beganMs);
      [id, beganMs] = [id === undefined ? answer.body.id : undefined, performance.now()];
    }
  }
}

/** @param pulls how often the leader's cable is then pulled */
export function measureSlowCore(pulls: number) {
  return withHosts(5, async (lab, hosts) => {
    await Cluster.form(hosts, { managers: 3 });
    const managers = hosts.slice(0, 3);
    await voters(managers, 3);
    await hosts[0].createNetwork("red", { subnet: "10.64.0.0/14" });
    for (const worker of hosts.slice(3)) await worker.addWorkload("own", ["red"]);
    const nodeOf = (number: number) => ({ network: "red", node: hosts[number % 5].name });
    await reserve(await leaderOf(managers), ENDPOINTS, nodeOf);
    await Promise.all(hosts.map((host) => host.ready()));
    const term = async () =>
      Math.max(
        ...await Promise.all(managers.map(async (one) => (await managerOf(one))?.term ?? 0)),
      );
    const writers = hosts.map((host) => new Writer(host));
    const counts = () => writers.map(({ waitsMs }) => waitsMs.length);
    const pull = async (): Promise<number> => {
      if (!await voters(managers, 3).catch(() => null)) return LONGEST_FAILOVER_MS;
      await pause(1_000);
      const leader = await leaderOf(managers);
      await lab.underlay.exec("ip", "link", "set", leader.lab.port, "down");
      const [beganMs, before] = [performance.now(), counts()];
      // One answer may have been on its way.
      const waits = () =>
        counts().some((count, at) => hosts[at] !== leader && count < before[at] + 2);
      while (waits() && performance.now() - beganMs < LONGEST_FAILOVER_MS) await pause(20);
      const tookMs = performance.now() - beganMs;
      await lab.underlay.exec("ip", "link", "set", leader.lab.port, "up");
      return tookMs;
    };
    try {
      await pause(WARM_MS);
      const firstTerm = await term();
      using _ = shareCore(hosts, SHARE);
      const warm = counts();
      await pause(STEADY_MS);
      const waitsMs = writers.flatMap((one, at) => one.waitsMs.slice(warm[at]));
      const elections = await term() - firstTerm;
      const failoversMs: number[] = [];
      while (failoversMs.length < pulls) failoversMs.push(await pull());
      console.log(`failovers, s: ${failoversMs.map((ms) => (ms / 1000).toFixed(1)).join(", ")}`);
      return {
        median_write_ms: median(waitsMs),
        writes_per_s: waitsMs.length / STEADY_MS * 1000,
        elections,
        ...(pulls > 0 && {
          median_failover_s: median(failoversMs) / 1000,
          longest_failover_s: Math.max(...failoversMs) / 1000,
        }),
      };
    } finally {
      for (const writer of writers) writer.isOn = false;
      await Promise.all(writers.map(({ ended }) => ended));
    }
  });
}
