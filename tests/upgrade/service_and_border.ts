import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import { partyOf } from "../e2e/borders/scene.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { addReplica, leadsTo } from "../lab/services/replicas.ts";
import { Talks } from "../lab/traffic/talks.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

/** Upgrades a cluster of a release with this format level, and takes its worker back. */
export async function upgradeServiceAndBorder(release: string, level: number): Promise<void> {
  const old = await releasedProgram(release);
  await withHosts(3, async (_lab, [manager, worker, outside]) => {
    const cluster = await MixedCluster.form([manager, worker], old, 1);
    const agent = (line) => cluster.must(manager, ...line.split(" "));
    await agent("network create shop --egress deny");
    await agent(`rule add shop --from any --to outside:${outside.address} --port 443`);
    await agent("service add shop web --port 80 --check tcp --publish 8080:80");
    const { items: [{ ip }] } = await manager.socket.get("/v1/networks/shop/services");
    await addReplica(manager, "web1");
    await addReplica(worker, "web2");
    const client = await worker.addWorkload("client", ["shop"]);
    // Newer releases also export the options that are not set.
    const exportSet = async () =>
      (await agent("export")).replaceAll(/^ +\w+: (null|false|0|\[\])\n/gm, "");
    const exported = await exportSet();
    const holds = async () => {
      await leadsTo("web1 web2", client, ip);
      await leadsTo("web1 web2", outside, worker.address, { port: 8080 });
      using talks = new Talks();
      const toPort = (port) => talks.open(client, partyOf(outside), outside.address, port);
      await talks.expect({ pass: [toPort(443)], stop: [toPort(25)] });
      assert.equal(await exportSet(), exported);
    };
    await holds();

    await cluster.install(worker, AGENT);
    assert.equal(await cluster.level(), level);
    await holds();

    await cluster.install(manager, AGENT);
    await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
    await holds();

    await cluster.install(worker, old);
    await holds();
  });
}
