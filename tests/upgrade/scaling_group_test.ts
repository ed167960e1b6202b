// needs: root vxlan nft by-name
// uses: 34d4bf0b
/** Workers of 0.8.0 probe nobody, and answer probes only on networks with failover. */
import assert from "node:assert/strict";
import { Cluster, ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { releasedProgram } from "./rolling.ts";

const OLD = await releasedProgram("34d4bf0b");

Deno.test("a silent group of 0.8.0 stays, and is cleaned up as its hosts are replaced", () =>
  withHosts(2, async (lab, [manager, permanent]) => {
    await Cluster.form([manager, permanent]);
    await manager.createNetwork("shop");
    const client = await manager.addWorkload("client", ["shop"]);
    const { token } = await manager.createToken({
      uses: 9,
      isEphemeral: true,
      removeAfterMs: 60_000,
    });
    const launch = async (number: number, workload: string) => {
      const address = `192.0.2.${number}/24`;
      const host = new ClusterHost(await lab.addHost(`ip-${number}`, { address }));
      await host.lab.exec(OLD, "join", manager.address, "--token", token, "--wait", "3m");
      await host.lab.exec(OLD, "netns", "add", workload, "shop", "--name", workload);
      const endpoints = await manager.list("networks/shop/endpoints");
      const { ip } = endpoints.find(({ name }) => name === workload);
      await manager.sh(`ip neigh flush to ${host.address}`);
      await waitFor(`${workload} to be reachable`, () => client.reaches(ip));
      return host;
    };
    const until = (wanted: string) =>
      waitFor(wanted, async () => {
        await pause(2000);
        const group = (await manager.list("nodes")).filter(({ removeAfterMs }) => removeAfterMs)
          .map((node) => `${node.hostname}:${node.alive ? "alive" : node.removalBlockedBy}`);
        assert.equal(group.sort().join(" "), wanted);
        return true;
      }, 180_000);

    for (const host of [await launch(11, "old1"), await launch(12, "old2")]) await host.lab.stop();
    await until("ip-11:group ip-12:group");

    // One successor has the name and address of a node, and the other node times out.
    await launch(11, "new1");
    await launch(13, "new2");
    await until("ip-11:alive ip-13:alive");
  }));
