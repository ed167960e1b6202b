// needs: root vxlan esp nft rules by-name
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withoutDetour } from "./scene.ts";

Deno.test("workloads resolve their peers while a dead agent has left its VXLAN device deleted", () =>
  withHosts(2, async (_lab, hosts) => {
    const [one, two] = hosts;
    await Cluster.form(hosts);
    await one.createNetwork("shop", { ipv6: true });
    const client = await one.addWorkload("client", ["shop"]);
    const server = await two.addWorkload("server", ["shop"]);
    const { ip, ip6, mac } = server.attachment.interfaces[0];
    await waitFor("the server", () => client.reaches(ip));

    // Without the second agent, the switchover stays in its first step.
    await two.killAgent();
    await one.must("network", "update", "shop", "--encrypted");
    await waitFor("the detour", () => one.sh("ip -n agent-shop link show vxlan2"));
    await waitFor("an empty plan", async () => (await one.plan()).length === 0);
    await one.killAgent();
    await one.sh("ip -n agent-shop link delete vxlan0");

    await client.sh("ip neighbour flush all");
    for (const address of [ip, ip6]) {
      const entry = await client.sh(`ping -c 1 -W 1 ${address}; ip neighbour show ${address}`);
      assert.match(entry, new RegExp(`lladdr ${mac}`));
    }

    for (const host of hosts) host.startAgent();
    for (const host of hosts) await host.ready();
    await one.must("network", "update", "shop", "--encrypted", "--wait");
    await withoutDetour(hosts);
    assert(await client.reaches(ip6));
  }));
