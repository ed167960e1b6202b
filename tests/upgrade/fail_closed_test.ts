// needs: root vxlan nft by-name
// uses: bc230115
import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { addReplica, hasState, leadsTo, underLoad } from "../lab/services/replicas.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("the upgrade of a manager of bc230115 closes no healthy service, although the replica's agent is stopped", async () => {
  const old = await releasedProgram("bc230115");
  await withHosts(3, async (_lab, hosts) => {
    const [manager, server, app] = hosts;
    const cluster = await MixedCluster.form(hosts, old, 1);
    const agent = (line) => cluster.must(manager, ...line.split(" "));
    await agent("network create shop");
    const { ip } = JSON.parse(
      await agent("service add shop web --port 80 --check http:/healthz --fail-closed --json"),
    );
    await addReplica(server, "primary");
    const client = await app.addWorkload("client", ["shop"]);
    await leadsTo("primary", client, ip);
    const asked = await underLoad(client, ip, async () => {
      await server.killAgent("TERM");
      await cluster.install(manager, AGENT);
      await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
      await app.ready();
      await hasState(manager, "primary", "silent");
    });
    assert.deepEqual([...new Set(asked.map(({ answer }) => answer.split(" sees ")[0]))], [
      "primary",
    ]);

    // Hosts of that release would ignore a ban, and allow nothing by outside:public.
    await assert.rejects(agent("rule ban shop 203.0.113.9"), /upgrade-needed/);
    const { items: [{ warnings }] } = JSON.parse(
      await agent("rule add shop --from any --to outside:public --json"),
    );
    assert.match(warnings.join(), /Agents before 0.6.0 ignore this rule/);
  });
});
