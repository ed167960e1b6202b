// needs: root netns vxlan esp nft by-name
// uses: d7d01ab6
/** Loans beside hosts of 0.9.0, which know only static loan secrets, and the end of those secrets. */
import assert from "node:assert/strict";
import { OWN_LEVEL } from "../../src/protocol/mod.ts";
import { addNamed, onDisk, reaches } from "../e2e/offline/scene.ts";
import { AGENT, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { loansIn } from "../lab/esp/loan_eavesdropper.ts";
import { chainsOf, keptBy, LoanScene, staticSecretsOf } from "./loan_scene.ts";
import { releasedProgram } from "./rolling.ts";

Deno.test("no loan beside 0.9.0 falls to a broken X25519, and later secrets open no earlier loan", async (t) => {
  const old = await releasedProgram("d7d01ab6");
  await withHosts(3, async (lab, hosts) => {
    const [cloud, back, front] = hosts;
    const scene = await LoanScene.form(lab, hosts, old);
    const { cluster } = scene;
    const step = async (name, work) =>
      assert(await t.step(name, work), "later steps build on this one");
    const haveStatic = (count) =>
      waitFor(
        `${count} static secrets on each disk`,
        () => [back, front].every((host) => staticSecretsOf(host).length === count),
      );
    await haveStatic(2);
    const [first, { seedId }] = [staticSecretsOf(back), keptBy(back).loanSecrets];

    await step("an upgraded host borrows from 0.9.0", async () => {
      for (const host of [cloud, front]) await cluster.install(host, AGENT);
      await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL);
      await onDisk([front], "loanChainId");
      assert.equal(await scene.weekend(AGENT), "static");
    });
    await step("0.9.0 borrows from an upgraded host", async () => {
      await cluster.install(front, old);
      await cluster.hasReported(front, OWN_LEVEL - 1);
      await cluster.install(back, AGENT);
      await onDisk([back], "loanChainId");
      assert.equal(await scene.weekend(old), "static");
    });
    await step("the last host is upgraded while it is off, and still borrows", async () => {
      assert.equal(await scene.weekend(AGENT), "static");
    });
    await step("the static secrets go, and the next epoch's secrets open no loan", async () => {
      await haveStatic(0);
      assert.equal(await scene.weekend(AGENT), "chain");
      await scene.rotatePast(back, back);
      assert.equal(await scene.openedBy(chainsOf(back)), 0);
    });
    await step(
      "a host that falls back while offline shows no secret, and gets no weaker loan",
      async () => {
        const wire = await scene.bootLate(front, back, old);
        await scene.assertHidden(front, chainsOf(front));
        await addNamed(front, "till", "vault");
        await waitFor(
          "the lender's diagnosis",
          async () =>
            /gone back to 0\.9\.0/.test((await back.agent("doctor")).stdout.replace(/\s+/g, " ")),
        );
        await wire.end();
        assert(await wire.contains('"newest"'), "the capture has the request");
        assert.deepEqual(loansIn(wire), []);
      },
    );
    await step("with a leader, it gets new static secrets under the same id", async () => {
      await scene.reconnect();
      await reaches(await addNamed(front, "scale", "vault"), "stock");
      await haveStatic(2);
      assert.equal(keptBy(front).loanSecrets.seedId, seedId);
      assert.deepEqual(staticSecretsOf(front).filter((secret) => first.includes(secret)), []);
      assert.equal(await scene.weekend(old), "static");
    });
  });
});
