// needs: root vxlan all-cpus
import assert from "node:assert/strict";
import { STATE_DIR, withCluster } from "../lab/cluster/cluster.ts";
import { leaderOf, managerOf, voters } from "../lab/cluster/managers.ts";

const NETWORKS = 8_000;
const ENDPOINTS = 100_000;
const PER_REQUEST = 16;
/** A snapshot is due after this many entries, so one is made of the whole state. */
const FURTHER_WRITES = 10_000;

/** Does `count` requests, 32 at a time. */
async function repeat(count: number, request: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  await Promise.all(Array.from({ length: 32 }, async () => {
    while (next < count) await request(next++);
  }));
}

Deno.test("snapshots and backups of 8,000 networks and 100,000 endpoints cost no leadership", () =>
  withCluster(4, async (cluster) => {
    const managers = cluster.hosts.slice(0, 3);
    // The endpoints are on a host that is off, so that no kernel has to hold them.
    await cluster.host(4).killAgent();
    await voters(managers, 3);
    const leader = await leaderOf(managers);
    const terms = async () => (await Promise.all(managers.map(managerOf))).map((one) => one?.term);
    const before = await terms();
    await repeat(NETWORKS, (number) => leader.createNetwork(`n${number}`));
    await repeat(ENDPOINTS / PER_REQUEST, (number) => {
      const endpoints = Array(PER_REQUEST).fill({ network: `n${number}`, node: "host4" });
      return leader.socket.post("/v1/endpoints", { endpoints });
    });
    await repeat(FURTHER_WRITES, async (number) => {
      const { status } = await leader.socket.request(
        "PATCH",
        `/v1/networks/n${number % NETWORKS}`,
        {
          labels: { number: `${number}` },
        },
      );
      assert.equal(status, 200);
    });
    for (const host of managers) {
      await host.must("backup", `${STATE_DIR}/backup`);
      assert(Deno.statSync(host.lab.path(`${STATE_DIR}/backup`)).size > 200 * ENDPOINTS);
    }
    assert.deepEqual(await terms(), before);
  }, { managers: 3 }));
