// needs: root vxlan nft by-name
// uses: 648144cf
import assert from "node:assert/strict";
import { partyOf, UDP } from "../e2e/borders/scene.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Talks } from "../lab/traffic/talks.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a host of 648144cf never runs a network with a border unguarded", async () => {
  const old = await releasedProgram("648144cf");
  await withHosts(3, async (_lab, [manager, worker, outside]) => {
    const cluster = await MixedCluster.form([manager, worker], AGENT, 1);
    await manager.createNetwork("shop");
    await manager.createNetwork("blog");
    const publish = [{ protocol: "udp", hostPort: 8080, port: 80 }];
    const job = await worker.addWorkload("job", ["shop"], { publish });
    const blogger = await worker.addWorkload("blogger", ["blog"]);
    const world = partyOf(outside);
    using talks = new Talks();
    const ofJob = [
      talks.open(job, world, outside.address, 443, UDP),
      talks.open(world, job, worker.address, 8080, { ...UDP, server: { ip: "0.0.0.0", port: 80 } }),
    ];
    const ofBlogger = () => talks.open(blogger, world, outside.address, 443);
    const deny = "network update shop --egress deny --ingress deny".split(" ");

    await cluster.install(worker, old);
    await cluster.must(worker, "netns", "add", "first", "blog");
    assert.match((await manager.agent(...deny)).stderr, /Upgrade host2/);
    await talks.expect({ pass: ofJob });

    await cluster.install(worker, AGENT);
    await waitFor("the leader to know of the upgrade", () => manager.must(...deny));
    // An attachment is answered only when all earlier changes are in the kernel.
    await worker.addWorkload("second", ["blog"]);
    const arrived = () => ofJob.map((talk) => talk.arrived);
    const before = arrived();
    const sending = setInterval(() => ofJob.forEach((talk) => talk.say()), 20);
    try {
      // At first the old program has only what the new one has left on the disk.
      await manager.killAgent();
      await cluster.restart(worker, old);
      await waitFor("the old agent", () => worker.socket.get("/v1/self"));
      await talks.expect({ pass: [ofBlogger()], stop: ofJob });
      await manager.restartAgent();
      await waitFor(
        "its leader",
        () => cluster.must(worker, "netns", "add", "third", "blog"),
        60_000,
      );
      await assert.rejects(cluster.must(worker, "netns", "add", "late", "shop"), /Upgrade\s+host2/);
      await talks.expect({ pass: [ofBlogger()], stop: ofJob });
    } finally {
      clearInterval(sending);
    }
    assert.deepEqual(arrived(), before);
  });
});
