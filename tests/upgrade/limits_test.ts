// needs: root vxlan nft by-name
// uses: 75097bd5 34d4bf0b
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

const INSTALLED = "/var/lib/program";

Deno.test("a host that goes back to 0.7.0 keeps a limited network without its rules, and is reported", async () => {
  const old = await releasedProgram("75097bd5");
  await withHosts(2, async (_lab, [manager, worker]) => {
    const cluster = await MixedCluster.form([manager, worker], AGENT, 1);
    const install = async (program: string) => {
      await worker.sh(`cp ${program} ${INSTALLED}.new && mv ${INSTALLED}.new ${INSTALLED}`);
      await cluster.install(worker, INSTALLED);
    };
    const tables = () => worker.sh("ip netns exec agent_gateway nft list tables");
    await install(AGENT);
    await manager.must("network", "create", "acme", "--max-connections", "100");
    const near = await worker.addWorkload("near", ["acme"]);
    assert.match(await tables(), /agent_limits/);

    await install(old);
    assert.doesNotMatch(await tables(), /agent_limits/);
    await manager.must("network", "update", "acme", "--max-connection-rate", "50");
    const far = await manager.addWorkload("far", ["acme"]);
    await waitFor("the workloads", () => near.reaches(far.ip));
    await waitFor(
      "doctor's notice",
      async () =>
        (await manager.agent("doctor")).stdout.includes("limits of acme are not enforced on host2"),
    );

    await install(AGENT);
    await waitFor("the limits", async () => (await tables()).includes("agent_limits"));
  });
});

Deno.test("the table of 0.8.0 gets its timeout policies, and that release takes it back", async () => {
  const old = await releasedProgram("34d4bf0b");
  await withHosts(2, async (_lab, [manager, worker]) => {
    const cluster = await MixedCluster.form([manager, worker], old, 1);
    await manager.must("network", "create", "acme", "--max-connections", "100");
    await worker.addWorkload("near", ["acme"]);
    for (const [program, hasPolicies] of [[AGENT, true], [old, false], [AGENT, true]]) {
      await worker.sh(`cp ${program} ${INSTALLED}.new && mv ${INSTALLED}.new ${INSTALLED}`);
      await cluster.install(worker, INSTALLED);
      await waitFor("the rules", async () => {
        const table = await worker.sh(
          "ip netns exec agent_gateway nft list table inet agent_limits",
        );
        return table.includes("ct count over 100") &&
          table.includes("ct timeout set") === hasPolicies;
      });
      assert.doesNotMatch(await worker.must("plan"), /agent_limits/);
    }
    // The leader does not know `?full=true`.
    assert.match(await manager.sh(`${AGENT} export`), /maxConnections: 100/);
  });
});
