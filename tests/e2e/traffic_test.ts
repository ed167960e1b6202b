// needs: root vxlan esp nft
import assert from "node:assert/strict";
import type { TrafficView } from "../../src/protocol/schema/mod.ts";
import { withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("the leader learns the rates of known flows on an encrypted and a plain network", () =>
  withCluster(2, async (cluster) => {
    const vault = await cluster.manager.createNetwork("vault", { encrypted: true });
    const shop = await cluster.manager.createNetwork("shop");
    // Five times a second, in both directions. IPsec counts 58 bytes more: ICMP, IP, Ethernet, VXLAN and UDP.
    // The VXLAN device counts about 35 more, depending on the kernel and the direction.
    for (const [network, bytes] of [["vault", 942], ["shop", 1265]] as const) {
      const near = await cluster.host(1).addWorkload(`near-${network}`, [network]);
      const far = await cluster.host(2).addWorkload(`far-${network}`, [network]);
      near.spawn(`ping -q -i 0.2 -w 120 -s ${bytes} ${far.ip}`);
    }
    await waitFor("10 and 13 kB/s", async () => {
      const { items, plainNetworks = [] } = await cluster.manager.socket.get<TrafficView>(
        "/v1/traffic",
      );
      const rates = [...items, ...plainNetworks]
        .map((one) => [one.networkId, one.nodeIds.length, Math.round(one.bytesPerSecond / 1000)]);
      assert.deepEqual(rates, [[vault.id, 2, 10], [shop.id, 2, 13]]);
      return true;
    });
  }));
