// needs: root vxlan nft
import assert from "node:assert/strict";
import { withCluster } from "../lab/cluster/cluster.ts";
import { allReach, populate } from "../lab/cluster/moves.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("a firewall between workers is found and forgotten although no person asks for a check", () =>
  withCluster(3, async (cluster) => {
    const { hosts, manager } = cluster;
    const workloads = await populate(hosts);
    await waitFor("a check in turn", async () => {
      return (await manager.socket.get<{ cause: string }>("/v1/networks/red/check")).cause ===
        "turn";
    });
    await cluster.host(3).sh(`nft 'add table ip fw
      add chain ip fw in { type filter hook input priority 0; policy drop; }
      add rule ip fw in ct state established accept'`);
    for (const host of hosts.slice(1)) {
      await waitFor(`${host.name} to name the firewall`, async () => {
        const { stdout } = await host.agent("status");
        assert.match(stdout, /host2 but do not reach host3: the firewall of host3/);
        return /Ready +no/.test(stdout);
      });
    }
    await cluster.host(3).sh("nft delete table ip fw");
    for (const host of hosts) await host.ready();
    await allReach(workloads);
  }));
