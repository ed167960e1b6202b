// needs: root netns vxlan esp nft rules by-name
/** Three managers, and a group of three ephemeral workers that run the replicas of a service on an encrypted network. */
import assert from "node:assert/strict";
import { Cluster, ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../lab/cluster/managers.ts";
import { pause, waitFor } from "../lab/cluster/wait.ts";
import { KeyLedger } from "../lab/esp/key_ledger.ts";
import { addReplica, addService, leadsTo } from "../lab/services/replicas.ts";
import { Pinger } from "../lab/traffic/pinger.ts";

Deno.test("a scaling group is replaced three times under a service", (t) =>
  withHosts(3, async (lab, managers) => {
    const [one, two] = managers;
    await Cluster.form(managers, {
      managers: 3,
      founded: () => one.must("settings", "set", "manager-timing=wide-area"),
    });
    await voters(managers, 3);
    const ledger = new KeyLedger();
    for (const host of managers) await ledger.watch(host.lab);
    await one.createNetwork("shop", { encrypted: true });
    const { ip: virtualIp } = await addService(one, "--port 80 --check tcp");
    const client = await one.addWorkload("client", ["shop"]);
    const peer = await two.addWorkload("peer", ["shop"]);
    const { token } = await one.createToken({ uses: 20, isEphemeral: true, removeAfterMs: 60_000 });
    const workers = async () => (await one.list("nodes")).filter(({ role }) => role === "worker");
    const everyHost = [];
    const [nodeIds, workloadIps] = [new Set(), new Set()];
    let group = [];

    async function terminate() {
      ledger.check();
      for (const host of group) {
        ledger.retire(host.lab);
        await host.lab.stop();
      }
    }

    /** Starts the instances with these last bytes of their addresses, and waits until they alone serve. */
    async function launch(generation, numbers) {
      group = [];
      for (const number of numbers) {
        const address = `192.0.2.${number}/24`;
        const host = new ClusterHost(await lab.addHost(`ip-${number}`, { address }));
        everyHost.push(host);
        group.push(host);
        await ledger.watch(host.lab);
        await host.must("join", one.address, "--token", token, "--wait", "5m");
        workloadIps.add((await addReplica(host, `web${generation}-${number}`)).ip);
      }
      await waitFor(
        "the old instances to be removed",
        () => pause(2000).then(async () => (await workers()).length === 3),
        300_000,
      );
      for (const { id } of await workers()) nodeIds.add(id);
      const names = numbers.map((number) => `web${generation}-${number}`).join(" ");
      await leadsTo(names, client, virtualIp);
    }

    await launch(0, [11, 12, 13]);
    const pinger = await Pinger.start(client, peer.ip, { perSecond: 10 });
    await t.step("by instances with the same names and addresses", async () => {
      await terminate();
      await launch(1, [11, 12, 13]);
    });
    await t.step("by the same again, while the leader is killed", async () => {
      await terminate();
      const leader = await leaderOf(managers);
      await leader.killAgent();
      await leaderOf(managers.filter((host) => host !== leader));
      await leader.restartAgent();
      await launch(2, [11, 12, 13]);
    });
    await t.step("by instances with new names, so that the old ones time out", async () => {
      await terminate();
      await launch(3, [21, 22, 23]);
    });

    const { answered, lost } = await pinger.stop();
    const keys = await ledger.close();
    console.log(`${answered} pings between permanent hosts, ${lost.length} lost; ${keys} keys`);
    assert.deepEqual(lost, []);
    assert.deepEqual([nodeIds.size, workloadIps.size], [12, 12]);
    assert(keys >= 2 * 12, "each instance had keys with the client's host");
    await lab.close();
    await Promise.all(everyHost.map((host) => host.ended()));
  }));
