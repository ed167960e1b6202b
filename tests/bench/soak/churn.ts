/**
 * The work of the soak. Each workload is a named replica of a service with a health check, on a network with rules
 * inside and at its border. Namespaces and their servers are reused, so a start costs only the work of the agents.
 *
 * @module
 */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { Cluster, type ClusterHost, type Workload } from "../../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../../lab/cluster/managers.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { nameServerScript } from "../../lab/hosts.ts";
import { addService, answerers, listen } from "../../lab/services/replicas.ts";
import { places } from "../scale/places.ts";

/** Number of workloads that start together, and then stop together. */
export const AT_ONCE = 25;
/** Number of them that come back under their names. The others get new names each time. */
const RETURNING = 3;
const NAME_SERVER = fileURLToPath(new URL("../../e2e/borders/name_server.py", import.meta.url));

export class Churn {
  starts = 0;

  private constructor(
    readonly managers: readonly ClusterHost[],
    readonly worker: ClusterHost,
    readonly client: Workload,
    readonly virtualIp: string,
  ) {}

  /** The first host stays outside of the cluster, as the name server of the others. */
  static async open([outside, worker, ...managers]: readonly ClusterHost[]): Promise<Churn> {
    const [first] = managers;
    const members = [...managers, worker];
    outside.start(["python3", NAME_SERVER, outside.address], { output: "null" });
    for (const host of members) await host.sh(nameServerScript(outside.address));
    await Cluster.form(members, { managers: managers.length });
    await voters(managers, managers.length);
    await first.must(
      ..."network create shop --subnet 10.80.0.0/20 --default deny --egress deny".split(" "),
    );
    const { ip } = await addService(first, "--port 80 --check http:/healthz");
    // Otherwise the network would leave the worker after each batch, with all that has piled up in it.
    await worker.addWorkload("resident", ["shop"]);
    await Promise.all(
      places(AT_ONCE).map(async (lane) => {
        const workload = await worker.addWorkload(`lane${lane}`, ["shop"]);
        await listen(workload);
        await workload.detach();
      }),
    );
    const client = await first.addWorkload("client", ["shop"], { name: "client" });
    return new Churn(managers, worker, client, ip);
  }

  /** Starts and stops some batches of workloads. Returns how long each start took, in ms. */
  async run(batches: number): Promise<readonly number[]> {
    const timesMs: number[] = [];
    for (const batch of places(batches)) {
      await this.#replaceRules();
      const beganMs = performance.now();
      const workloads = await Promise.all(
        places(AT_ONCE).map(async (lane) => {
          const workload = await this.#start(lane);
          timesMs.push(performance.now() - beganMs);
          return workload;
        }),
      );
      await this.#resolveNames(workloads[batch % AT_ONCE], workloads[0]);
      if (batch === 0) await this.#reachService();
      await Promise.all(workloads.map((workload) => workload.detach()));
    }
    return timesMs;
  }

  /** Freezes the leader until a different manager leads. A restart would hide what its process has piled up. */
  async loseLeader(): Promise<void> {
    const { managers, worker } = this;
    const leader = await leaderOf(managers);
    await leader.sh(`kill -STOP ${leader.agentPid()}`);
    await leaderOf(managers.filter((host) => host !== leader));
    await leader.sh(`kill -CONT ${leader.agentPid()}`);
    await voters(managers, managers.length);
    for (const host of [...managers, worker]) await host.ready();
  }

  #start(lane: number): Promise<Workload> {
    const serial = ++this.starts;
    const mode = lane % 2 === 0 ? "host" : "ingress";
    return this.worker.attachWorkload(`lane${lane}`, ["shop"], {
      name: lane < RETURNING ? `same${lane}` : `new${serial}`,
      aliases: ["web"],
      publish: lane % 5 === 0 ? [{ hostPort: 20_000 + serial % 10_000, port: 80, mode }] : [],
    });
  }

  /** The last rule names a workload of the next batch. */
  async #replaceRules(): Promise<void> {
    const rules = [
      { from: "client", to: "web" },
      { from: "web", to: "outside:*.example.com" },
      { from: `new${this.starts + AT_ONCE}`, to: "client" },
    ];
    const { socket } = this.managers[0];
    const { status, body } = await socket.request("PUT", "/v1/networks/shop/rules", { rules });
    assert.equal(status, 200, JSON.stringify(body));
  }

  /** A workload's name, and an outside name that is new each time and opens its address. */
  async #resolveNames(asker: Workload, first: Workload): Promise<void> {
    const bytes = [198, 18, this.starts >> 8 & 255, this.starts & 255];
    const [server] = asker.attachment.dns.nameservers;
    const said = await asker.sh(`dig +short @${server} same0.shop ${bytes.join("-")}.example.com`);
    assert.deepEqual(said.trim().split("\n").slice(-2), [first.ip, bytes.join(".")]);
  }

  async #reachService(): Promise<void> {
    await waitFor(
      "a replica to pass its check and to answer",
      async () =>
        /^lane/.test(await answerers(this.client, this.virtualIp, { count: 1, seconds: 2 })),
    );
  }
}
