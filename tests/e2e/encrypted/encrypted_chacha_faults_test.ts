// needs: root netns vxlan esp flower nft by-name
/** Damage and boots of a host whose CPU has no AES instructions. */
import assert from "node:assert/strict";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { ciphersOf, hideAes } from "../../lab/cluster/encryption.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { EncryptedScene } from "../../lab/esp/encrypted_scene.ts";
import { KeyLedger } from "../../lab/esp/key_ledger.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { addNamed, alone, leaderKnowsAll, onDisk, reaches, setLine } from "../offline/scene.ts";
import { damage } from "./encrypted_damage.ts";
import { wire } from "./encrypted_wire.ts";

Deno.test("a new network has ChaCha20 at once, and nothing readable leaves", (t) =>
  EncryptedScene.run(2, async (scene) => {
    const { manager, hosts: [, pi] } = scene;
    await pi.killAgent("TERM");
    await hideAes(pi);
    await pi.restartAgent();
    await chooseCiphers(manager);
    const shop = await scene.add("shop");
    assert.deepEqual(await ciphersOf(pi), ["192.0.2.1 chacha"]);
    for (const part of [wire, damage]) await t.step(part.name, (t) => part(t, scene, shop));
  }));

Deno.test("a till without AES that has missed the change finds its back office after a boot offline", () =>
  withHosts(3, async (lab, hosts) => {
    const [cloud, back, front] = hosts;
    await hideAes(front);
    await Cluster.form(hosts);
    await cloud.createNetwork("vault", { encrypted: true, internal: true });
    await addNamed(back, "stock", "vault");
    const first = await addNamed(front, "till", "vault");
    await reaches(first, "stock");
    await chooseCiphers(cloud);
    await onDisk([back, front], first.ip);

    const wire = await Capture.start({ host: lab.underlay, device: "any" });
    const ledger = new KeyLedger();
    const bootAlone = async () => {
      await setLine(cloud, "down");
      await hideAes(front);
      front.startAgent();
      await alone(back, front);
      await reaches(await addNamed(front, "till", "vault"), "stock");
      assert((await ciphersOf(front)).includes("192.0.2.2 chacha"));
      await setLine(cloud, "up");
      await leaderKnowsAll(back, front);
    };
    try {
      await ledger.watch(back.lab);
      await powerCycle(lab, front);
      await ledger.watch(front.lab);
      await cloud.must("settings", "set", "epoch-limit=10s");
      await cloud.must("network", "rotate", "vault");
      await waitFor(
        "the first epoch to retire",
        async () => `${await ciphersOf(back)}` === "192.0.2.3 chacha",
      );
      // First with a borrowed epoch, then with the one on its disk.
      await bootAlone();
      assert(await wire.contains('"hybridLends"'));
      await onDisk([front], "wanted");
      await ledger.outlast(front.lab, () => powerCycle(lab, front).then(() => front.lab));
      await bootAlone();
      await wire.sees(/ESP/);
      assert(!await wire.contains(MARKER));
    } finally {
      assert(await ledger.close() > 0);
    }
  }));

/** Lets each pair choose its cipher, and waits until all hosts have said which they want. */
async function chooseCiphers(manager) {
  const revisions = async () => (await manager.list("nodes")).map(({ revision }) => revision);
  const before = Math.max(...await revisions());
  await manager.must("settings", "set", "cipher=auto");
  await waitFor("each host's stance", async () => Math.min(...await revisions()) > before);
}
