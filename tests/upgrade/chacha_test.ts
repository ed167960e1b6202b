// needs: root netns vxlan esp nft by-name
// uses: 529dc90d
import assert from "node:assert/strict";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { ciphersOf, hideAes, rotateTo } from "../lab/cluster/encryption.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Flow } from "../lab/traffic/flow.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

Deno.test("a peer of 529dc90d keeps AES-GCM, changes after its upgrade, and can go back", async () => {
  const old = await releasedProgram("529dc90d");
  await withHosts(2, async (_lab, [pi, worker]) => {
    await hideAes(pi);
    const cluster = await MixedCluster.form([pi, worker], old, 1);
    await pi.createNetwork("vault", { encrypted: true });
    const ends = [await pi.addWorkload("a", ["vault"]), await worker.addWorkload("b", ["vault"])];
    await waitFor("the pair", () => ends[0].reaches(ends[1].ip));
    const has = (cipher: string) => (all: readonly string[]) => all.includes(`192.0.2.2 ${cipher}`);

    using flow = await Flow.start(ends);
    await cluster.install(pi, AGENT);
    await waitFor("the setting", () => pi.must("settings", "set", "cipher=auto"));
    for (const _ of [1, 2]) await pi.must("network", "rotate", "vault", "--wait");
    assert.deepEqual(await ciphersOf(pi), ["192.0.2.2 aes"]);
    await pi.must("network", "check", "vault");
    await cluster.install(worker, AGENT);
    await rotateTo(pi, "vault", pi, has("chacha"));
    await waitFor("the old SAs to go", async () => !has("aes")(await ciphersOf(pi)));
    await flow.lostNothing();

    await cluster.install(worker, old);
    await waitFor("AES-GCM, without a rotation", async () => !has("chacha")(await ciphersOf(pi)));
    await waitFor("the pair", () => ends[0].reaches(ends[1].ip));
  });
});
