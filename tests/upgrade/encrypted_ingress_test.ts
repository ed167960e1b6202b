// needs: root vxlan esp nft by-name
// uses: a1c3dc2
import assert from "node:assert/strict";
import { Level, OWN_LEVEL } from "../../src/protocol/mod.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { echo, echoAt } from "../lab/cluster/greetings.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { EchoClient } from "../lab/traffic/echo_client.ts";
import { MARKER } from "../lab/traffic/frames.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a host of a1c3dc2 serves plain ports of every host, and never passes on an encrypted one", async () => {
  const old = await releasedProgram("a1c3dc2");
  await withHosts(3, async (lab, [manager, worker, outside]) => {
    const cluster = await MixedCluster.form([manager, worker], old, 1);
    await cluster.must(manager, "network", "create", "shop");
    await cluster.must(manager, "network", "create", "vault", "--encrypted");
    await cluster.install(manager, AGENT);
    await waitFor("the level to rise", async () => (await cluster.level() ?? 0) >= Level.sites);
    await echo(await manager.addWorkload("safe", ["vault"], { publish: echoAt(7000) }));
    await echo(await manager.addWorkload("web", ["shop"], { publish: echoAt(7001) }));
    await echo(await worker.addWorkload("cart", ["shop"], { publish: echoAt(7002) }));
    const refused = await manager.agent(
      ...`endpoint add vault --node ${worker.name} --publish 9000:7,mode=ingress`.split(" "),
    );
    assert.match(refused.stderr, new RegExp(`Upgrade ${worker.name}`));
    using toNew = new EchoClient(outside.lab.netns, worker.address, 7001);
    using toOld = new EchoClient(outside.lab.netns, manager.address, 7002);
    for (const client of [toNew, toOld]) await client.getsThrough();
    const doctor = async () => (await manager.agent("doctor")).stdout;
    assert.match(
      await doctor(),
      new RegExp(`Cannot serve 7000/tcp and 7000/udp on ${worker.name}`),
    );

    const filter = `ip and host ${manager.address} and host ${worker.address}`;
    const capture = await Capture.start({ host: lab.underlay, device: "underlay", filter });
    using sealed = new EchoClient(outside.lab.netns, worker.address, 7000);
    assert.equal(sealed.countAnswers(), 0);
    await cluster.install(worker, AGENT);
    await cluster.hasReported(worker, OWN_LEVEL);
    await sealed.getsThrough();
    assert.doesNotMatch(await doctor(), /Cannot serve/);

    // Until its first report, the leader takes the older program for the newer one.
    await cluster.restart(worker, old);
    await waitFor("the older program to take the gateway over", async () => {
      sealed.ask(0);
      return !/agent_sealed/.test(await worker.sh("ip -n agent_gateway link"));
    });
    using fresh = new EchoClient(outside.lab.netns, worker.address, 7000);
    assert.equal(sealed.countAnswers() + fresh.countAnswers(), 0);
    await worker.sh(`ping -c 1 ${manager.address}`);
    await capture.sees(/echo reply/);
    await capture.end();
    assert.ok(!await capture.contains(MARKER));
    assert.notDeepEqual(await capture.packets("esp"), []);
    await toNew.getsThrough();
  });
});
