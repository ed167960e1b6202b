// needs: root netns vxlan nft by-name
import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { managerOf } from "../lab/cluster/managers.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, nextProgram } from "./rolling.ts";

Deno.test("a manager that is older than the log stops and asks for an upgrade, and its workloads go on", async () => {
  const directory = Deno.makeTempDirSync({ prefix: "agent-next-" });
  try {
    const next = await nextProgram(directory);
    await withHosts(3, async (_lab, [one, two, three]) => {
      const cluster = await MixedCluster.form([one, two, three], next, 3);
      assert.equal(await cluster.level(), OWN_LEVEL + 1);
      await one.createNetwork("shop");
      await one.addWorkload("web", ["shop"], { name: "web" });

      await cluster.restart(three, AGENT);
      await three.ready();
      assert.equal(await managerOf(three), null);
      await waitFor(
        "the leader to name it",
        async () =>
          /host3.*upgrade this manager/s.test((await one.lab.output([next, "doctor"])).stdout),
      );
      await three.must("exec", "shop", "--", "ping", "-c1", "-w20", "web");
      await one.createNetwork("billing");

      await cluster.install(three, next);
      await cluster.lead(three);
      assert.equal((await three.list("networks")).length, 2);
    });
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});
