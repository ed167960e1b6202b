import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import {
  at,
  type EncryptedNetwork,
  type EncryptedScene,
  REKEY_MS,
} from "../../lab/esp/encrypted_scene.ts";
import { outboundSas, setSent } from "../../lab/esp/esp_positions.ts";
import { readKeyedSas } from "../../lab/esp/key_ledger.ts";
import { MARKER_HEX } from "../../lab/traffic/pinger.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

/** The packets between two hosts on the wire. */
export async function wire(
  t: Deno.TestContext,
  scene: EncryptedScene,
  shop: EncryptedNetwork,
): Promise<void> {
  await t.step(
    "10,000 packets of TCP, UDP and ICMP, errors included: ESP only, nothing readable",
    () => allKinds(scene, shop),
  );
  await t.step(
    "a packet of the MTU passes, and one byte more is refused with the right MTU",
    () => mtu(shop),
  );
  await t.step(
    "a listener for ACQUIRE causes larval SAs, and the pair recovers nevertheless",
    () => acquire(scene, shop),
  );
  await t.step("a key is replaced after 2³¹ packets, and none is lost", () => wear(scene, shop));
}

async function allKinds({ watch }: EncryptedScene, { workloads }: EncryptedNetwork): Promise<void> {
  const [near, far] = [at(workloads, 0), at(workloads, 1)];
  using udp = new UdpPair(near, far);
  const from = await watch.mark();
  udp.deliver(3000);
  udp.provoke(500);
  // Causes the ICMP errors unreachable, fragmentation needed and time exceeded. A closed port has caused others.
  await near.sh(`ping -q -f -c 1500 -W 5 -p ${MARKER_HEX} ${far.ip}
    ping -q -c 1 -W 0.1 -t 1 -p ${MARKER_HEX} ${far.ip} || :
    ping -q -c 1 -W 0.1 -M do -s 1400 -p ${MARKER_HEX} ${far.ip} || :
    ping -q -c 3 -i 0.01 -s 4000 -p ${MARKER_HEX} ${far.ip}`);
  await udp.stream(6_000_000);
  const { counts, leaks } = await watch.look(from);
  assert.deepEqual(leaks, []);
  assert(counts.esp >= 10_000, `${counts.esp} ESP packets`);
}

async function mtu({ workloads }: EncryptedNetwork): Promise<void> {
  const [near, far] = [at(workloads, 0), at(workloads, 1)];
  const { mtuBytes } = at(near.attachment.interfaces, 0);
  assert.equal(mtuBytes, 1416);
  // Headers of IPv4 20 and ICMP 8.
  const ping = (bytes: number) => near.tries(`ping -c 1 -W 5 -M do -s ${bytes - 28} ${far.ip}`);
  const exact = await ping(mtuBytes);
  assert.equal(exact.status, 0, exact.stdout + exact.stderr);
  const more = await ping(mtuBytes + 1);
  assert.match(more.stdout + more.stderr, /local error: message too long, mtu[:=] ?1416$/m);
}

async function acquire(scene: EncryptedScene, { workloads }: EncryptedNetwork): Promise<void> {
  const [near, far] = [at(workloads, 0), at(workloads, 1)];
  const [one] = scene.hosts;
  assert(one !== undefined);
  using udp = new UdpPair(near, far);
  const before = scene.ledger.acquires(one.lab);
  await scene.whileStopped([one], async () => {
    await one.sh(`ip xfrm state deleteall src ${one.address}`);
    udp.send(10);
    assert.match(await one.sh("ip xfrm state list"), /spi 0x[2-9a-f][0-9a-f]{7}/);
  });
  assert(scene.ledger.acquires(one.lab) > before, "the kernel has requested an SA");
  await udp.getsThrough(REKEY_MS);
  await scene.settled("shop");
}

async function wear(scene: EncryptedScene, { workloads }: EncryptedNetwork): Promise<void> {
  using udp = new UdpPair(at(workloads, 0), at(workloads, 1));
  await waitFor("only one epoch to have SAs", () => {
    const sas = scene.hosts.flatMap(({ lab }) => readKeyedSas(lab.netns));
    return new Set(sas.map(({ spi }) => spi >>> 29)).size === 1;
  });
  const { netns, address } = at(scene.hosts, 0).lab;
  const worn = outboundSas(netns, address).map(({ spi }) => spi);
  setSent(netns, address, { packets: 2n ** 31n - 10n });
  await waitFor("the worn key to go", () => {
    udp.deliver(20);
    return !outboundSas(netns, address).some(({ spi }) => worn.includes(spi));
  });
  await scene.settled("shop");
  scene.ledger.check();
}
