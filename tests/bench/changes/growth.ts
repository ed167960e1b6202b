/** What one endpoint of a different host costs a worker and the leader, in a small and in a large network. */
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { pause } from "../../lab/cluster/wait.ts";
import { Members } from "../scale/members.ts";
import { median } from "../statistics.ts";
import { cpuMs, reserve } from "./hosts.ts";

const SIZES = [100, 5_000];
/** The light members that have the endpoints of each network. */
const OWNERS = 10;
const WARM_TURNS = 25;
const TURNS = 12;
/** How long after a change its work is counted. */
const AFTERMATH_MS = 400;

/** Both networks exist side by side and take turns. With `hasAll`, they have IPv6, rules that deny, and an alias on each endpoint. */
export function measureGrowth({ hasAll }: { readonly hasAll: boolean }) {
  return withHosts(1 + SIZES.length, async (lab, hosts) => {
    await Cluster.form(hosts);
    const [leader, ...workers] = hosts;
    const members = await Members.open(lab, [leader], SIZES.length * OWNERS);
    const { token } = await leader.createToken({ uses: members.count });
    await members.join(`${leader.address}:7443`, token);
    await members.start();
    for (const [at, size] of SIZES.entries()) {
      const network = `n${at}`;
      const more = hasAll && { ipv6: true, defaultAction: "deny" };
      await leader.createNetwork(network, { subnet: `10.${80 + at}.0.0/16`, ...more });
      await workers[at].addWorkload("own", [network], { name: "own" });
      await reserve(leader, size - 1, (number) => ({
        network,
        node: `light${at * OWNERS + number % OWNERS}`,
        name: `e${number}`,
        aliases: number < 20 ? ["web"] : hasAll ? [`app${Math.floor(number / 10)}`] : [],
      }));
      const service = { name: "web", ports: [{ port: 80 }], check: null };
      await leader.socket.post(`/v1/networks/${network}/services`, service);
      for (const from of hasAll ? ["app2", "app3", "own"] : []) {
        await leader.must("rule", "add", network, "--from", from, "--to", "web");
      }
    }
    await members.quiet();
    await members.checked();
    const costs = SIZES.map(() => ({ worker: [] as number[], leader: [] as number[] }));
    for (let turn = -WARM_TURNS; turn < TURNS; turn++) {
      for (const [at, worker] of workers.entries()) {
        const waitMs = turn < -1 ? 80 : AFTERMATH_MS;
        const before = { worker: cpuMs(worker), leader: cpuMs(leader) };
        const extra = {
          node: `light${at * OWNERS}`,
          name: "extra",
          aliases: hasAll ? ["app2"] : [],
        };
        const { id } = await leader.socket.post(`/v1/networks/n${at}/endpoints`, extra);
        await pause(waitMs);
        await leader.socket.delete(`/v1/endpoints/${id}`);
        await pause(waitMs);
        if (turn < 0) continue;
        costs[at].worker.push((cpuMs(worker) - before.worker) / 2);
        costs[at].leader.push((cpuMs(leader) - before.leader) / 2);
      }
    }
    const due = (await Promise.all(workers.map((worker) => worker.plan()))).flat();
    if (due.length > 0) throw new Error(`The kernel lacks a change: ${due[0]}`);
    const figuresOf = (who: "worker" | "leader") => {
      const [small_ms, large_ms] = costs.map((one) => median(one[who]));
      return { small_ms, large_ms, ratio: large_ms / small_ms };
    };
    return { worker: figuresOf("worker"), leader: figuresOf("leader") };
  });
}
