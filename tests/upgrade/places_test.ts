// needs: root vxlan nft by-name
// uses: 648144cf
import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import { addNamed, alone, assertSameAddresses, reaches } from "../e2e/offline/scene.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a host of 648144cf sees no name on a kept place, and one that goes back to it ends its places", async () => {
  const old = await releasedProgram("648144cf");
  await withHosts(3, async (_lab, [manager, older, newer]) => {
    const cluster = await MixedCluster.form([manager, older, newer], old, 1);
    for (const host of [manager, newer]) await cluster.install(host, AGENT);
    await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
    await manager.must("network", "create", "shop");
    const kept = async () => (await manager.socket.get("/v1/endpoints?kept=true")).items.length;
    const [till, stock] = [
      await addNamed(older, "till", "shop"),
      await addNamed(newer, "stock", "shop"),
    ];
    await reaches(till, "stock");
    await newer.must("netns", "rm", "stock");
    await waitFor(
      "the name to go",
      async () => (await till.tries("getent hosts stock")).status !== 0,
    );

    await manager.killAgent();
    await alone(older, newer);
    assertSameAddresses([await addNamed(newer, "stock", "shop")], [stock]);
    await reaches(till, stock.ip);
    manager.startAgent();
    await reaches(till, "stock");

    await newer.must("netns", "rm", "stock");
    assert.equal(await kept(), 1);
    await cluster.restart(newer, old);
    await waitFor("the place to end", async () => await kept() === 0);
  });
});
