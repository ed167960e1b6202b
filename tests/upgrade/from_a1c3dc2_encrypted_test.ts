// needs: root netns vxlan esp nft by-name
// uses: a1c3dc2
import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { MARKER } from "../lab/traffic/frames.ts";
import { Pinger } from "../lab/traffic/pinger.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("an encrypted network of a1c3dc2 is upgraded with changes of keys, and no packet is lost or bare", async () => {
  const old = await releasedProgram("a1c3dc2");
  await withHosts(2, async (lab, [manager, worker]) => {
    const cluster = await MixedCluster.form([manager, worker], old, 1);
    await manager.createNetwork("vault", { encrypted: true });
    const [a, b] = [
      await manager.addWorkload("a", ["vault"]),
      await worker.addWorkload("b", ["vault"]),
    ];
    const filter = "not tcp port 7443";
    const capture = await Capture.start({ host: lab.underlay, device: "underlay", filter });
    await waitFor("the first reply", () => a.reaches(b.ip));
    const pinger = await Pinger.start(a, b.ip);
    const rotate = () => cluster.must(manager, "network", "rotate", "vault", "--wait");

    await cluster.install(worker, AGENT);
    await rotate();
    await cluster.install(worker, old);
    await cluster.install(manager, AGENT);
    await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
    await rotate();
    await cluster.install(worker, AGENT);
    await rotate();

    assert.deepEqual((await pinger.stop()).lost, []);
    await capture.end();
    assert.notDeepEqual(await capture.packets("esp"), []);
    assert(!await capture.contains(MARKER));
  });
});
