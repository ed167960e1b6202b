// needs: root vxlan nft by-name
// uses: d7d01ab6
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

const INSTALLED = "/var/lib/program";

Deno.test("a host that goes back to 0.9.0 keeps a logged network without its table, and is reported", async () => {
  const old = await releasedProgram("d7d01ab6");
  await withHosts(2, async (_lab, [manager, worker]) => {
    const cluster = await MixedCluster.form([manager, worker], AGENT, 1);
    const install = async (program: string) => {
      await worker.sh(`cp ${program} ${INSTALLED}.new && mv ${INSTALLED}.new ${INSTALLED}`);
      await cluster.install(worker, INSTALLED);
    };
    const tables = () =>
      worker.sh("for n in agent-shop agent_gateway; do ip netns exec $n nft list tables; done");
    const search = async () =>
      JSON.parse(await manager.must("connections", "shop", "--since", "1h", "--json"));
    await install(AGENT);
    await manager.must("network", "create", "shop", "--log-connections");
    const db = await worker.addWorkload("db", ["shop"], { name: "db" });
    const web = await manager.addWorkload("web", ["shop"], { name: "web" });
    await waitFor("the workloads", () => web.reaches(db.ip));
    const [{ connections }] = (await search()).items;

    await install(old);
    assert.doesNotMatch(await tables(), /agent_connections/);
    assert.ok(await web.reaches(db.ip));
    await waitFor(
      "doctor's notice",
      async () =>
        (await manager.agent("doctor")).stdout.includes(
          "workloads of shop on host2 are not logged",
        ),
    );
    assert.match((await search()).unanswered[0].reason, /needs version 0.10.0/);

    await install(AGENT);
    await waitFor("the table", async () => (await tables()).includes("agent_connections"));
    assert.ok(await web.reaches(db.ip));
    await waitFor("the host's answer", async () => (await search()).unanswered.length === 0);
    const { items, gaps } = await search();
    assert.deepEqual([items[0].connections, gaps.map(({ reason }) => reason)], [connections + 1, [
      "not-running",
    ]]);
  });
});
