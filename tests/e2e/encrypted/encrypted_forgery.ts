import assert from "node:assert/strict";
import { crossOver } from "../../lab/esp/cross_over.ts";
import {
  acquaint,
  at,
  type EncryptedNetwork,
  type EncryptedScene,
} from "../../lab/esp/encrypted_scene.ts";
import { EspRecording } from "../../lab/esp/esp_recording.ts";
import { xfrmChanges } from "../../lab/esp/xfrm_counters.ts";
import { FORGED_PORT } from "../../lab/traffic/forged_frame.ts";
import { Forger } from "../../lab/traffic/forger.ts";
import { UdpSocket } from "../../lab/traffic/sockets.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

/** Packets that no member of an encrypted network has sent are not delivered. */
export async function forgery(
  t: Deno.TestContext,
  scene: EncryptedScene,
): Promise<void> {
  const { lab } = scene;
  const [one, two, three] = scene.hosts;
  assert(one !== undefined && two !== undefined && three !== undefined);
  const shop = await scene.add("shop", [one, two]);
  // The second host is on both networks, so the third one has SAs with it, but of a different network.
  const bank = await scene.add("bank", [two, three]);
  const stranger = await lab.addHost("stranger", { address: "192.0.2.99/24" });
  const [near, far] = [at(shop.workloads, 0), at(shop.workloads, 1)];
  const makeForger = (outsider = stranger) =>
    new Forger({
      ...{ host: two.lab, netns: far.netns, ip: far.ip, mac: far.mac },
      ...{ vni: shop.view.vni, port: shop.encryption.port, stranger: outsider },
      friend: { host: one.lab, ip: near.ip, mac: near.mac },
    });
  using forger = makeForger();
  await t.step("packets of a member are delivered", () => {
    using friend = UdpSocket.open(near.netns);
    friend.send(new Uint8Array(1), far.ip, FORGED_PORT);
    assert.equal(forger.delivered(1), 1);
  });
  const refuseAll = async () => {
    for (const [way, attempt] of Object.entries(forger.attempts)) {
      await t.step(`not delivered: ${way}`, async () => assert.equal(await attempt(), 0));
    }
  };
  await refuseAll();
  await t.step("no forged packet is delivered if the firewalls accept everything", async () => {
    for (const host of [one, two]) await host.sh(ACCEPT_ALL);
    for (const [way, attempt] of Object.entries(forger.attempts)) {
      assert.equal(await attempt(), 0, way);
    }
  });
  await t.step(
    "not delivered: packets through the SA of a different network",
    () => byForeignSa(forger, scene, shop, bank),
  );
  await t.step("not delivered: recorded packets, which are counted", () => replay(scene, shop));
}

/** Rules that an administrator or a different program may add. */
const ACCEPT_ALL = "for chain in INPUT OUTPUT FORWARD; do iptables-legacy -w -P $chain ACCEPT; " +
  "iptables-legacy -w -I $chain -j ACCEPT; done; for table in raw mangle; do " +
  "for chain in PREROUTING OUTPUT; do iptables-legacy -w -t $table -I $chain -j ACCEPT; done; done";

async function byForeignSa(
  forger: Forger,
  { hosts, ledger }: EncryptedScene,
  { encryption: { port } }: EncryptedNetwork,
  { encryption: { slot } }: EncryptedNetwork,
): Promise<void> {
  const [from, to] = [at(hosts, 2), at(hosts, 1)];
  ledger.check();
  // The attacker installs a key twice, which its agent would prevent.
  ledger.forget(from.lab);
  await from.killAgent();
  // The check of senders would drop these packets before IPsec judges them.
  await to.killAgent();
  await to.sh("nft delete table inet agent_vxlan");
  const crossing = { from: from.lab, to: to.lab, own: { slot }, other: { port } };
  let delivered = -1;
  const refused = await xfrmChanges(to.lab.netns, async () => {
    delivered = await crossOver(forger, crossing);
  }, 1);
  assert.equal(delivered, 0);
  assert((refused.XfrmInStateMismatch ?? 0) + (refused.XfrmInTmplMismatch ?? 0) > 0, `${refused}`);
  to.startAgent();
  await to.ready();
}

async function replay(scene: EncryptedScene, { workloads }: EncryptedNetwork): Promise<void> {
  const { lab, watch } = scene;
  const two = at(scene.hosts, 1);
  await acquaint(workloads);
  using udp = new UdpPair(at(workloads, 0), at(workloads, 1));
  const from = await watch.mark();
  udp.deliver(100);
  const recording = new EspRecording((await watch.frames()).slice(from), two.address);
  assert(recording.frames.length >= 100);
  const refused = await xfrmChanges(
    two.lab.netns,
    () => recording.sendAgain(lab, two.lab.port),
    100,
  );
  assert.equal(udp.repeated(), 0);
  assert((refused.XfrmInStateSeqError ?? 0) >= 100, JSON.stringify(refused));
  udp.deliver(10);
}
