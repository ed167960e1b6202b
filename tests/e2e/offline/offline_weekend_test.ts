// needs: root netns vxlan esp nft by-name
/** A host that has missed epochs borrows the newest one from a peer. */
import assert from "node:assert/strict";
import { present } from "../../../src/base/mod.ts";
import { Cluster, type ClusterHost, withHosts } from "../../lab/cluster/cluster.ts";
import { sasOf } from "../../lab/cluster/encryption.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { KeyLedger } from "../../lab/esp/key_ledger.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { addNamed, alone, KEPT, leaderKnowsAll, onDisk, reaches, setLine } from "./scene.ts";

/** The epochs on the disk of a host, newest first. */
function epochsOf(
  host: ClusterHost,
): readonly { readonly epoch: number; readonly secret: string }[] {
  const kept = Deno.readTextFileSync(host.lab.path(KEPT));
  return JSON.parse(present(/"epochs":(\[.*?\])/.exec(kept)?.[1], "the epochs"));
}

Deno.test("a till that was off over the weekend", (t) =>
  withHosts(4, async (lab, hosts) => {
    await Cluster.form(hosts);
    const [cloud, back, front, side] = hosts as [
      ClusterHost,
      ClusterHost,
      ClusterHost,
      ClusterHost,
    ];
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    const keysOf = async (host: ClusterHost) => (await sasOf(host)).map(({ key }) => key).sort();

    await cloud.createNetwork("vault", { encrypted: true, internal: true });
    await addNamed(back, "stock", "vault");
    let till = await addNamed(front, "till", "vault");
    const scale = await addNamed(side, "scale", "vault");
    await reaches(till, "stock");
    await onDisk([back, front, side], scale.ip);
    const wire = await Capture.start({ host: lab.underlay, device: "any" });
    const ledger = new KeyLedger();
    try {
      await ledger.watch(back.lab);
      for (const host of [front, side]) await powerCycle(lab, host);
      for (const host of [front, side]) await ledger.watch(host.lab);
      await cloud.must("settings", "set", "epoch-limit=10s");
      await cloud.must("network", "rotate", "vault");
      await waitFor("the first epoch to retire", async () => {
        const sas = await sasOf(back);
        return sas.length > 0 && sas.every(({ spi }) => Number(spi) >>> 29 === 2);
      });
      await cloud.must("settings", "set", "epoch-limit=default");
      const { secret } = present(epochsOf(back)[0], "the newest epoch");
      await setLine(cloud, "down");

      await step("it finds its back office, and a host that has missed the same", async () => {
        for (const host of [front, side]) host.startAgent();
        await alone(back, front, side);
        till = await addNamed(front, "till", "vault");
        await addNamed(side, "scale", "vault");
        for (const name of ["stock", "scale"]) await reaches(till, name);
        assert.deepEqual(epochsOf(front).map(({ epoch }) => epoch), [1]);
        assert.doesNotMatch((await front.agent("doctor")).stdout, /is missing keys/);
        const shown = JSON.stringify(await front.socket.get("/v1/self/projection"));
        assert(!shown.includes(secret), "the API shows no secret");
      });

      await step("a restart and the leader's return cost no packet and no key", async () => {
        const pinger = await Pinger.start(
          till,
          (await till.sh("getent hosts stock")).split(" ")[0],
        );
        const keys = await keysOf(front);
        await front.killAgent();
        front.startAgent();
        await alone(front);
        assert.deepEqual(await keysOf(front), keys);
        await setLine(cloud, "up");
        await leaderKnowsAll(back, front, side);
        await reaches(till, "scale");
        const kept = (await keysOf(front)).filter((key) => keys.includes(key));
        assert.equal(kept.length, 2, "the borrowed SAs are the leader's");
        await cloud.must("network", "rotate", "vault");
        await waitFor(
          "the next epoch",
          async () => !(await keysOf(front)).some((key) => keys.includes(key)),
        );
        assert.deepEqual((await pinger.stop()).lost, []);
      });

      await step(
        "no packet and no secret was in the clear, and no key was used twice",
        async () => {
          await wire.sees(/ESP/);
          assert(await wire.contains('"chainedLends"'), "the capture has the loan");
          assert(!await wire.contains(MARKER) && !await wire.contains(secret));
          assert(ledger.check() > 0);
        },
      );
    } finally {
      await ledger.close();
    }
  }));
