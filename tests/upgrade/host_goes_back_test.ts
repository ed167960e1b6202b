// needs: root netns vxlan nft by-name
// uses: a1c3dc2
import assert from "node:assert/strict";
import { answers, attachHost, closed, serveAt } from "../e2e/host_interface/scene.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a host that goes back to a1c3dc2 loses its own interface, and has it again after the upgrade", async () => {
  const old = await releasedProgram("a1c3dc2");
  await withHosts(2, async (_lab, [manager, worker]) => {
    const cluster = await MixedCluster.form([manager, worker], AGENT, 1);
    await manager.createNetwork("shop");
    const near = await worker.addWorkload("near", ["shop"]);
    const far = await manager.addWorkload("far", ["shop"]);
    await serveAt(worker, "database", 5432);
    const { ip } = await attachHost(worker, "shop", "--open", "5432");
    await answers(far, ip, 5432, `database sees ${far.ip}`);

    await cluster.install(worker, old);
    assert.doesNotMatch(await worker.sh("ip link"), /ag-shop/);
    await waitFor("the workloads", () => near.reaches(far.ip));
    await closed(far, ip, 5432);

    await cluster.install(worker, AGENT);
    await answers(far, ip, 5432, `database sees ${far.ip}`);
  });
});
