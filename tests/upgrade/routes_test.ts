// needs: root netns vxlan nft rules by-name
// uses: a1c3dc2
import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a worker that goes back to a1c3dc2 has no way for routed packets and no closed network, and doctor says so", async () => {
  const old = await releasedProgram("a1c3dc2");
  await withHosts(2, async (_lab, [manager, worker]) => {
    const cluster = await MixedCluster.form([manager, worker], AGENT, 1);
    await manager.createNetwork("shop");
    await manager.addWorkload("vpn", ["shop"], { name: "vpn" });
    await manager.must("route", "add", "shop", "172.20.0.0/16", "--via", "vpn");
    const job = await worker.addWorkload("job", ["shop"], { name: "job" });
    await manager.createNetwork("vault", { defaultAction: "deny" });
    const db = await worker.addWorkload("db", ["vault"], { name: "db" });
    const routes = async () => (await job.sh("ip route")).trim();
    assert.match(await routes(), /^default /m);
    assert.match(await routes(), /^172\.20\.0\.0\/16 via/m);

    await cluster.restart(worker, old);
    await waitFor(
      "the notice",
      async () => /host2 is excluded from shop/.test((await manager.agent("doctor")).stdout),
    );
    await waitFor("the workload to have no route", async () => await routes() === "");
    await waitFor("the closed network to go", async () => !/eth0/.test(await db.sh("ip link")));

    await cluster.install(worker, AGENT);
    await cluster.hasReported(worker, OWN_LEVEL);
    const again = await worker.attachWorkload("job", ["shop"], { name: "job" });
    assert.equal(again.ip, job.ip);
    assert.match(await routes(), /^172\.20\.0\.0\/16 via/m);
  });
});
