// needs: root vxlan nft by-name
// uses: ab4493af 648144cf
import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import { addNamed, addNamespace, alone, onDisk, reaches } from "../e2e/offline/scene.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a host works alone beside one of ab4493af, and goes back with a workload on a spare", async () => {
  const old = await releasedProgram("ab4493af");
  await withHosts(3, async (lab, [manager, older, newer]) => {
    const cluster = await MixedCluster.form([manager, older, newer], old, 1);
    for (const host of [manager, newer]) await cluster.install(host, AGENT);
    await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
    await manager.must("network", "create", "shop", "--spare", "2");
    const endpoints = async () => (await manager.socket.get("/v1/networks/shop/endpoints")).items;
    const till = await older.addWorkload("till", ["shop"], { name: "till" });
    await addNamespace(newer, "stock", "shop", "--name", "stock");
    await waitFor("the spares", async () => (await endpoints()).length === 4);
    await onDisk([newer], ...(await endpoints()).map(({ id }) => id));
    await older.ready();

    await manager.killAgent();
    await powerCycle(lab, newer);
    newer.startAgent();
    await alone(newer);
    const stock = await addNamespace(newer, "stock", "shop", "--name", "stock");
    const scale = await addNamespace(newer, "scale", "shop", "--name", "scale");
    for (const { ip } of [stock, scale]) await waitFor("the older host", () => till.reaches(ip));
    assert.match(await scale.sh("getent hosts till"), new RegExp(`^${till.ip} `));

    const pinger = await Pinger.start(till, scale.ip);
    await cluster.restart(newer, old);
    manager.startAgent();
    for (const host of [older, newer]) await host.ready();
    await pinger.goesOn();
    await cluster.install(newer, AGENT);
    await waitFor(
      "its name",
      async () => (await endpoints()).some(({ name, ip }) => name === "scale" && ip === scale.ip),
    );
    assert.deepEqual((await pinger.stop()).lost, []);
  });
});

Deno.test("a host of 648144cf tells and hears the names of spares, also after an upgrade without a leader", async () => {
  const old = await releasedProgram("648144cf");
  await withHosts(3, async (_lab, [manager, older, newer]) => {
    const cluster = await MixedCluster.form([manager, older, newer], old, 1);
    for (const host of [manager, newer]) await cluster.install(host, AGENT);
    await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
    await manager.must("network", "create", "shop", "--spare", "2");
    const endpoints = async () => (await manager.socket.get("/v1/networks/shop/endpoints")).items;
    const [till, stock] = [
      await addNamed(older, "till", "shop"),
      await addNamed(newer, "stock", "shop"),
    ];
    await waitFor("the spares", async () => (await endpoints()).length === 6);
    await onDisk([older, newer], ...(await endpoints()).map(({ id }) => id));
    await manager.killAgent();
    for (const round of [1, 2]) {
      if (round === 2) await cluster.restart(older, AGENT);
      await alone(older, newer);
      await addNamed(older, `scale${round}`, "shop");
      await addNamed(newer, `books${round}`, "shop");
      await reaches(stock, `scale${round}`);
      await reaches(till, `books${round}`);
    }
  });
});
