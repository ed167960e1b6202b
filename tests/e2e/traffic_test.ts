// needs: root vxlan esp nft
import assert from "node:assert/strict";
import type { TrafficView } from "../../src/protocol/schema/mod.ts";
import { withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("the leader learns the rate of a known flow on an encrypted network", () =>
  withCluster(2, async (cluster) => {
    const { id } = await cluster.manager.createNetwork("vault", { encrypted: true });
    const near = await cluster.host(1).addWorkload("near", ["vault"]);
    const far = await cluster.host(2).addWorkload("far", ["vault"]);
    // Five times a second, in both directions: 942 bytes, and 58 of ICMP, IP, Ethernet, VXLAN and UDP.
    near.spawn(`ping -q -i 0.2 -w 120 -s 942 ${far.ip}`);
    await waitFor("10 kB/s", async () => {
      const { items } = await cluster.manager.socket.get<TrafficView>("/v1/traffic");
      const rates = items.map((pair) => [pair.networkId, Math.round(pair.bytesPerSecond / 1000)]);
      assert.deepEqual(rates, [[id, 10]]);
      return true;
    });
  }));
