import assert from "node:assert/strict";
import {
  acquaint,
  at,
  type EncryptedNetwork,
  type EncryptedScene,
} from "../../lab/esp/encrypted_scene.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

/** How long an endpoint may be unreachable after a move. The next check of everything comes after 30 seconds. */
const MOVED_MS = 5_000;

/** Endpoints of an encrypted network on three hosts move, are replaced, and forge addresses. */
export async function moves(
  t: Deno.TestContext,
  scene: EncryptedScene,
  { workloads }: EncryptedNetwork,
): Promise<void> {
  const [one, two, three] = scene.hosts;
  assert(one !== undefined && two !== undefined && three !== undefined);
  const sender = at(workloads, 2);
  let mover = await one.addWorkload("mover", ["trio"]);
  await acquaint([sender, mover]);
  for (const speaks of [true, false]) {
    const how = speaks ? "and sends" : "and is silent";
    await t.step(
      `an endpoint that moves to a different host ${how} is reached within seconds`,
      async () => {
        const [from, to] = mover.host === one ? [one, two] : [two, one];
        const { ip } = mover;
        await mover.detach();
        await from.lab.exec("ip", "netns", "delete", "mover");
        mover = await to.addWorkload("mover", ["trio"], { ip });
        using udp = new UdpPair(sender, mover);
        const began = performance.now();
        // It sends by itself, at once, and nothing waits for an answer.
        if (speaks) await mover.sh(`ping -q -c 5 -i 0.05 ${sender.ip} >/dev/null 2>&1 &`);
        await udp.getsThrough(MOVED_MS);
        assert(performance.now() - began < MOVED_MS);
      },
    );
  }
  await t.step("a new endpoint with the same IP address is reached within seconds", async () => {
    const { ip, host } = mover;
    await mover.detach();
    mover = await host.addWorkload("successor", ["trio"], { ip });
    using udp = new UdpPair(sender, mover);
    await udp.getsThrough(MOVED_MS);
  });
  await t.step("an endpoint that forges its neighbour's MAC address gets nothing", async () => {
    const thief = await mover.host.addWorkload("thief", ["trio"]);
    const capture = await Capture.start({
      ...{ host: thief.host.lab, netns: "thief", device: "eth0", direction: "in" },
      filter: "udp",
    });
    await thief.sh(
      `ip link add link eth0 name forged address ${mover.mac} type macvlan mode bridge
      ip link set forged up
      ip address add ${mover.ip}/32 dev forged
      ping -q -c 3 -i 0.1 -W 0.3 -I forged ${sender.ip} || :`,
    );
    await acquaint([sender, thief]);
    {
      using udp = new UdpPair(sender, mover);
      udp.deliver(50);
    }
    using udp = new UdpPair(sender, thief);
    await udp.getsThrough();
    await capture.sees(new RegExp(`> ${thief.ip}`));
    assert.deepEqual(await capture.stop(`not host ${thief.ip}`), []);
  });
}
