// needs: root vxlan nft by-name
// uses: 648144cf
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { addReplica, addService, leadsTo } from "../lab/services/replicas.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a host of 648144cf goes on with a service's list of addresses, also after it has gone back", async () => {
  const old = await releasedProgram("648144cf");
  await withHosts(2, async (_lab, [manager, worker]) => {
    const cluster = await MixedCluster.form([manager, worker], AGENT, 1);
    await cluster.install(worker, old);
    await manager.createNetwork("shop");
    const { ip } = await addService(manager, "--port 80 --check tcp --publish 8080:80");
    const replicas = [await addReplica(manager, "web1"), await addReplica(worker, "web2")];
    const [near, client] = [
      await manager.addWorkload("near", ["shop"]),
      await worker.addWorkload("client", ["shop"]),
    ];
    const resolvesTo = (wanted: string) =>
      waitFor(
        `web to be ${wanted}`,
        async () => (await client.sh("dig +short @10.64.0.1 web | sort | xargs")).trim() === wanted,
      );
    const worksAsOld = async () => {
      await resolvesTo(replicas.map((one) => one.ip).sort().join(" "));
      for (const one of replicas) await leadsTo(one.name, client, one.ip);
      await leadsTo("web1 web2", near, ip);
      await leadsTo("web1", manager, worker.address, { port: 8080 });
      assert.match((await manager.agent("doctor")).stdout, /no virtual IPs on host2/);
    };
    await worksAsOld();

    await cluster.install(worker, AGENT);
    await resolvesTo(ip);
    await leadsTo("web1 web2", client, ip);
    await leadsTo("web1 web2", manager, worker.address, { port: 8080 });

    await cluster.install(worker, old);
    // The steps of "Back to 0.3" in CHANGELOG.md.
    await worker.sh(
      "ip netns exec agent-shop nft delete table bridge agent_services && ip netns delete agent_lb_shop",
    );
    await worksAsOld();
  });
});
