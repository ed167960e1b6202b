import assert from "node:assert/strict";
import { ciphersOf, rotateTo, sasOf } from "../../lab/cluster/encryption.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { EncryptedNetwork, EncryptedScene } from "../../lab/esp/encrypted_scene.ts";
import { opens } from "../../lab/esp/esp_open.ts";
import { readKeyedSas } from "../../lab/esp/key_ledger.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { espOf } from "../../lab/traffic/frames.ts";

const hasChacha = (peers: number) => (ciphers: readonly string[]) =>
  ciphers.filter((one) => one.endsWith("chacha")).length === peers;

/** The second host's CPU has no AES instructions. `trio` is the only network, and ends with the default cipher. */
export async function chacha(
  t: Deno.TestContext,
  scene: EncryptedScene,
  trio: EncryptedNetwork,
): Promise<void> {
  const { manager, hosts: [, pi, other] } = scene;
  const doctor = async () => (await manager.agent("doctor")).stdout;

  await t.step("the doctor names the host, and AES-GCM stays the default", async () => {
    await waitFor(
      "the notice",
      async () => /host2 has no AES[^]*cipher=auto/.test(await doctor()),
    );
    assert.doesNotMatch(await doctor(), /host[13] has no AES/);
    await manager.must("network", "rotate", "trio", "--wait");
    assert.deepEqual(await ciphersOf(pi), ["192.0.2.1 aes", "192.0.2.3 aes"]);
    const refused = await manager.agent("settings", "set", "cipher=chacha");
    assert.match(refused.stderr, /aes-gcm.*auto/);
  });

  await t.step("only its pairs change, with the next epoch and without loss", async () => {
    using flow = await Flow.start(trio.workloads);
    const keys = await sasOf(other);
    await manager.must("settings", "set", "cipher=auto");
    await waitFor("the notice to go", async () => !/no AES/.test(await doctor()));
    await scene.settled("trio");
    assert((await sasOf(other)).every(({ key }) => keys.some((one) => one.key === key)));
    await rotateTo(manager, "trio", pi, hasChacha(2));
    await scene.settled("trio");
    await flow.lostNothing();
    await waitFor("the old SAs to go", async () => (await ciphersOf(other)).length === 2);
    assert.deepEqual(await ciphersOf(other), ["192.0.2.1 aes", "192.0.2.2 chacha"]);
  });

  await t.step("only ChaCha20 opens their packets, and a restart changes no key", async () => {
    const from = await scene.watch.mark();
    const sas = readKeyedSas(pi.lab.netns).filter((sa) => sa.from === pi.address);
    using flow = await Flow.start(trio.workloads);
    await pi.killAgent();
    await pi.restartAgent();
    await flow.lostNothing();
    const packets = (await scene.watch.frames()).slice(from).flatMap((one) => espOf(one) ?? [])
      .filter(({ spi }) => sas.some((sa) => sa.spi === spi));
    assert(packets.length >= 10);
    for (const packet of packets) {
      assert(sas.some(({ key }) => opens(key, packet, "chacha20-poly1305")));
      assert(!sas.some(({ key }) => opens(key, packet)));
    }
    await scene.repaired(pi);
  });

  await t.step("the default comes back without loss", async () => {
    using flow = await Flow.start(trio.workloads);
    await manager.must("settings", "set", "cipher=default");
    await scene.rotate("trio");
    await scene.settled("trio");
    await waitFor("the old SAs to go", async () => hasChacha(0)(await ciphersOf(pi)));
    await flow.lostNothing();
  });
}
