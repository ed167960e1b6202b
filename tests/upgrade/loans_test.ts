// needs: root netns vxlan esp nft by-name
// uses: 34d4bf0b
/** What someone who can break X25519 learns from a recorded loan, before, during and after an upgrade from 0.8.0. */
import assert from "node:assert/strict";
import { Level, OWN_LEVEL } from "../../src/protocol/mod.ts";
import { alone, onDisk, setLine } from "../e2e/offline/scene.ts";
import { AGENT, STATE_DIR, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { chainsOf, keptBy, LoanScene, staticSecretsOf } from "./loan_scene.ts";
import { releasedProgram } from "./rolling.ts";

Deno.test("a recorded loan falls to a broken X25519 with 0.8.0, and no longer does", async (t) => {
  const old = await releasedProgram("34d4bf0b");
  await withHosts(3, async (lab, hosts) => {
    const [cloud, back, front] = hosts;
    const scene = await LoanScene.form(lab, hosts, old);
    const { cluster } = scene;
    const step = async (name, work) =>
      assert(await t.step(name, work), "later steps build on this one");
    const warnings = async (host) =>
      (await host.sh(`cat ${STATE_DIR}/agent.log`)).split("lent under X25519 alone").length - 1;

    await step("a host that has missed the upgrade borrows from 0.8.0, and logs that", async () => {
      const upgrade = async () => {
        await cluster.install(cloud, AGENT);
        await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
      };
      assert.equal(await scene.weekend(AGENT, upgrade), "X25519");
      assert(await warnings(front) > 0);
    });
    await step("a host with loan secrets borrows from 0.8.0 too", async () => {
      await onDisk([front], "loanChainId");
      assert.equal(await scene.weekend(AGENT), "X25519");
    });
    await step("after a fallback, 0.8.0 shows no loan secret", async () => {
      await cluster.install(back, AGENT);
      await onDisk([back, front], "loanChainId");
      await setLine(cloud, "down");
      await cluster.restart(front, old);
      await alone(front);
      assert.deepEqual(staticSecretsOf(front), []);
      await scene.assertHidden(front, chainsOf(front));
      await scene.reconnect();
    });
    await step("0.8.0 borrows from an upgraded host, and the doctor names it", async () => {
      assert.equal(await scene.weekend(old), "X25519");
      assert(await warnings(back) > 0);
      await cluster.hasReported(front, Level.tenants);
      assert.match((await cloud.agent("doctor")).stdout, new RegExp(`i keys .*${front.name}`));
      await cluster.install(front, AGENT);
      await onDisk([front], "loanChainId");
    });
    await step(
      "a host that has missed a restore comes back, and uses new loan secrets",
      async () => {
        const before = keptBy(back).loanChainId;
        const isNew = (host) => (keptBy(host).loanChainId ?? before) !== before;
        await front.killAgent("TERM");
        const { recoveryKey } = JSON.parse(await cloud.must("backup", "/run/nightly", "--json"));
        await cloud.killAgent();
        await cloud.must("leave", "--force");
        await cloud.sh(`AGENT_RECOVERY_KEY=${recoveryKey} ${AGENT} init --restore /run/nightly`);
        await waitFor("new loan secrets", () => isNew(back));
        await cluster.resume(front);
        await waitFor("new loan secrets", () => isNew(front));
        assert.equal(await scene.weekend(AGENT), "chain");
      },
    );
  });
});
