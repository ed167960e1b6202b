// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import type { TrafficView } from "../../src/protocol/schema/mod.ts";
import { withCluster } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";

Deno.test("the leader learns the rates of known flows on an encrypted and a plain network", () =>
  withCluster(2, async (cluster) => {
    const vault = await cluster.manager.createNetwork("vault", { encrypted: true });
    const shop = await cluster.manager.createNetwork("shop");
    // IPsec counts 58 bytes more: ICMP, IP, Ethernet, VXLAN and UDP.
    // The VXLAN device counts about 35 more, depending on the kernel and the direction.
    const flows = [];
    for (const [network, bytes, counted] of [[vault, 942, 1000], [shop, 1265, 1300]] as const) {
      const near = await cluster.host(1).addWorkload(`near-${network.name}`, [network.name]);
      const far = await cluster.host(2).addWorkload(`far-${network.name}`, [network.name]);
      near.spawn(`ping -q -i 0.2 -w 120 -s ${bytes} ${far.ip}`);
      await waitFor("the first reply", () => near.reaches(far.ip));
      // With the guest's coarse timers, ping sends less often than it is asked to. So its workload counts the packets.
      const read = async () =>
        (await near.sh("cat /proc/uptime /sys/class/net/eth0/statistics/[rt]x_packets"))
          .split("\n").map(parseFloat);
      flows.push({ id: network.id, counted, read, first: await read() });
    }
    await waitFor("the rates that the workloads have counted", async () => {
      const { items, plainNetworks = [] } = await cluster.manager.socket.get<TrafficView>(
        "/v1/traffic",
      );
      const rates = [...items, ...plainNetworks];
      assert.deepEqual(
        rates.map((one) => [one.networkId, one.nodeIds.length]),
        flows.map(({ id }) => [id, 2]),
      );
      for (const [index, { counted, read, first }] of flows.entries()) {
        const [seconds, received, sent] = (await read()).map((value, at) => value - first[at]);
        const expected = counted * (received + sent) / seconds;
        const rate = rates[index].bytesPerSecond;
        assert(Math.abs(rate / expected - 1) <= 0.04, `${rate} B/s, and not ${expected}`);
      }
      return true;
    });
  }));
