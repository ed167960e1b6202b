// needs: root vxlan nft by-name
/** The router of a shop forgets its leases while the line is down. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { addNamespace, alone, bootAt, leaderKnowsAll, onDisk, setLine } from "./scene.ts";

Deno.test("hosts of a plain network find each other at new addresses", (t) =>
  withHosts(3, async (lab, hosts) => {
    await Cluster.form(hosts);
    const [cloud, back, front] = hosts;
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    const add = (host, name: string) => addNamespace(host, name, "shop", "--name", name);
    const pings = async (from, to: string) =>
      (await from.tries(`ping -c 1 -W 1 ${to}`)).status === 0;
    await cloud.must("network", "create", "shop");
    let [stock, till] = [await add(back, "stock"), await add(front, "till")];
    const sells = () => waitFor("the till to reach the stock", () => pings(till, "stock"));
    await sells();
    await onDisk([back, front], stock.ip, till.ip);
    await setLine(cloud, "down");

    await step("nothing leaves a new address before a peer has probed it", async () => {
      await front.killAgent();
      const wire = await Capture.start({ host: lab.underlay, device: "any", filter: "udp" });
      await bootAt(lab, back, "192.0.2.102");
      await alone(back);
      stock = await add(back, "stock");
      assert(!await pings(stock, till.ip));
      await wire.sees(/192\.0\.2\.102\.\d+ > 255\.255\.255\.255\.7443/);
      assert.deepEqual(await wire.stop("udp port 19999"), []);
      front.startAgent();
      await sells();
    });

    await step("both have new addresses, and one has the other's", async () => {
      await bootAt(lab, back, "192.0.2.112");
      await bootAt(lab, front, "192.0.2.2");
      await alone(back, front);
      [stock, till] = [await add(back, "stock"), await add(front, "till")];
      await sells();
    });

    await step("no packet is lost when the leader is back", async () => {
      const pinger = await Pinger.start(till, stock.ip);
      await setLine(cloud, "up");
      await leaderKnowsAll(back, front);
      await pinger.goesOn();
      assert.deepEqual((await pinger.stop()).lost, []);
      assert.match(await cloud.must("node", "ls"), /192\.0\.2\.112/);
    });
  }));
