// needs: root netns vxlan esp nft real-hosts by-name
import assert from "node:assert/strict";
import type { HostStatus } from "../../../src/model/mod.ts";
import type { NetworkCheckView, NodeView } from "../../../src/protocol/schema/mod.ts";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { sasOf } from "../../lab/cluster/encryption.ts";
import { newestCheck, newPairChecked } from "../../lab/cluster/network_checks.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import {
  at,
  type EncryptedNetwork,
  EncryptedScene,
  sanitized,
} from "../../lab/esp/encrypted_scene.ts";
import { forgedFragmentationNeeded } from "../../lab/traffic/forged_frame.ts";
import { hardwareAddress } from "../../lab/traffic/forger.ts";
import { FrameSocket } from "../../lab/traffic/sockets.ts";

const WELL = [["ok", "ok"], ["ok", "ok"]];
const NOT_AS_WANTED = 5;
/** IEEE Std 802 local experimental EtherType 1. */
const PROBE_ETHER_TYPE = 0x88b5;
/** A group address: no interface has one, and a bridge accepts no frame from it. */
const PROBE_SOURCE = "07:41:47:50:00:00";
const SHOTS = 50;

const bytesOf = (mac: string) => mac.split(":").map((pair) => Number.parseInt(pair, 16));

Deno.test(
  "hosts of an encrypted network check that they reach each other, and name the cause of a fault",
  sanitized,
  (t) =>
    EncryptedScene.run(2, async (scene) => {
      const shop = await scene.add("shop");
      const [one, two] = [at(scene.hosts, 0), at(scene.hosts, 1)];
      const step = (what: string, action: () => Promise<void>) => t.step(what, action);
      await step(
        "a new pair is checked automatically",
        () => newPairChecked(scene.manager),
      );
      await step("all well: both sizes, both ways", () => well(scene));
      await step(
        "a workload can neither send a test frame nor receive one",
        () => forgedProbes(scene, shop),
      );
      await step("a firewall that drops ESP coming in", async () => {
        await withRule(two, "INPUT -p esp -j DROP", async () => {
          const found = await check(scene);
          assert.deepEqual(outcomes(found), [["esp", "esp"], ["ok", "ok"]]);
          assert.match(reason(found, 0), /ESP leaves host1 .* does not reach IPsec on host2/);
        });
      });
      await step("a firewall that drops decrypted packets", async () => {
        const { port } = shop.encryption;
        await withRule(one, `INPUT -p udp --dport ${port} -j DROP`, async () => {
          const found = await check(scene);
          assert.deepEqual(outcomes(found), [["ok", "ok"], ["firewall", "firewall"]]);
          assert.match(reason(found, 1), new RegExp(`firewall of host1 drops UDP port ${port}`));
        });
      });
      await step("a route with a smaller MTU", async () => {
        await one.sh(`ip route replace ${two.address} dev eth0 mtu 1400`);
        const found = await check(scene);
        assert.deepEqual(outcomes(found), [["ok", "mtu"], ["ok", "ok"]]);
        assert.match(
          reason(found, 0),
          /host1's route to host2 has an MTU of 1400 bytes, .* need 1500\. Check/,
        );
        await one.sh(`ip route del ${two.address}`);
      });
      await step("an MTU that a forged ICMP message has lowered", () => forgedMtu(scene, one, two));
      await step(
        "a route that the kernel has looked up while a different program had a policy",
        () => staleRoute(scene, shop, one),
      );
      await step("an SA with a different key", () => otherKey(scene, shop, one, two));
      await step("and all is well again", () => well(scene));
      await step("refused packets are counted, and reported to the managers", () =>
        counted(scene, two));
    }),
);

/** Begins checks until one is complete: a busy host may begin too late to take part. Returns its verdicts. */
function check(scene: EncryptedScene) {
  return waitFor("both hosts to check at the same time", async () => {
    const verdicts = await checkOnce(scene);
    return !outcomes(verdicts).flat().includes("not-checked") && verdicts;
  });
}

async function checkOnce(scene: EncryptedScene) {
  const { manager, hosts } = scene;
  const begun = await manager.socket.post<NetworkCheckView>("/v1/networks/shop/check", {});
  const found = await waitFor("the check to finish", async () => {
    const check = await newestCheck(manager);
    assert.equal(check.id, begun.id);
    return check.finishedAt !== null && check;
  });
  assert.deepEqual([found.cause, found.directions], ["asked", 2]);
  const ids = await Promise.all(
    hosts.map(async ({ socket }) => (await socket.get<HostStatus>("/v1/self")).nodeId),
  );
  // The verdict from the first host comes first.
  const verdicts = [...found.verdicts].sort((left, right) =>
    ids.indexOf(left.from) - ids.indexOf(right.from)
  );
  assert.deepEqual(verdicts.map(({ from, to }) => [from, to]), [ids, [...ids].reverse()]);
  return verdicts;
}

type Verdicts = Awaited<ReturnType<typeof checkOnce>>;

function outcomes(verdicts: Verdicts): string[][] {
  return verdicts.map(({ small, full }) => [small.outcome, full.outcome]);
}

function reason(verdicts: Verdicts, direction: number): string {
  return at(verdicts, direction).full.reason ?? "";
}

async function well(scene: EncryptedScene): Promise<void> {
  const from = await scene.watch.mark();
  assert.deepEqual(outcomes(await check(scene)), WELL);
  const { counts, leaks } = await scene.watch.look(from);
  assert.deepEqual(leaks, []);
  assert(counts.esp >= 4, `two sizes both ways, and ${counts.esp} ESP packets`);
}

async function forgedProbes(
  { watch, hosts }: EncryptedScene,
  { workloads }: EncryptedNetwork,
): Promise<void> {
  const [one, two] = [at(hosts, 0), at(hosts, 1)];
  const [near, far] = [at(workloads, 0), at(workloads, 1)];
  const frame = new Uint8Array(64);
  frame.set(bytesOf(far.mac), 0);
  frame.set(bytesOf(PROBE_SOURCE), 6);
  new DataView(frame.buffer).setUint16(12, PROBE_ETHER_TYPE);
  const espOf = async (netns: string, device: string, atLeast = 0) => {
    const from = await watch.mark();
    using socket = FrameSocket.open(netns, device);
    for (let shot = 0; shot < SHOTS; shot++) assert(socket.send(frame));
    const count = async () => (await watch.look(from)).counts.esp;
    // A busy kernel queues the packets, and the capture's mark overtakes them.
    await waitFor(`${atLeast} ESP packets`, async () => await count() >= atLeast);
    return await count();
  };
  const received = (device: string) => `cat /sys/class/net/${device}/statistics/rx_packets`;
  const atDevice = async () =>
    Number(await two.sh(`ip netns exec agent-shop ${received("vxlan0")}`));
  const atWorkload = async () => Number(await far.sh(received("eth0")));
  const before = [await atDevice(), await atWorkload()] as const;
  // Meanwhile, the hosts may send some test frames of their own.
  await espOf(one.lab.path("/run/netns/agent-shop"), "vxlan0", SHOTS);
  assert(await atDevice() >= before[0] + SHOTS);
  assert(await espOf(near.netns, "eth0") < SHOTS);
  assert.equal(await atWorkload(), before[1]);
}

async function withRule(host: ClusterHost, rule: string, action: () => Promise<void>) {
  await host.sh(`iptables-legacy -w -I ${rule}`);
  try {
    await action();
  } finally {
    await host.sh(`iptables-legacy -w -D ${rule}`);
  }
}

async function forgedMtu(scene: EncryptedScene, one: ClusterHost, two: ClusterHost) {
  const sa = (await sasOf(one)).find(({ src }) => src === one.address);
  assert(sa !== undefined);
  const frame = forgedFragmentationNeeded({
    fromMac: hardwareAddress(two.lab),
    toMac: hardwareAddress(one.lab),
    fromIp: two.address,
    toIp: one.address,
    spi: sa.spi,
    mtuBytes: 1000,
  });
  {
    using socket = FrameSocket.open(two.lab.netns, "eth0");
    assert(socket.send(frame));
  }
  await waitFor("the kernel to believe the message", async () => {
    return /expires .* mtu 1000/.test(await one.sh(`ip route get ${two.address}`));
  });
  const found = await check(scene);
  assert.deepEqual(outcomes(found), [["ok", "mtu"], ["ok", "ok"]]);
  assert.match(
    reason(found, 0),
    /has an MTU of 1000 bytes, .* learned from an ICMP message, which .* forge/,
  );
  await one.sh("ip route flush cache");
}

/**
 * A different program allows all packets for a moment. The VXLAN device keeps the route that it looks up in this
 * time with each forwarding entry, and the guard drops the packets that take it.
 */
async function staleRoute(
  scene: EncryptedScene,
  { workloads }: EncryptedNetwork,
  one: ClusterHost,
): Promise<void> {
  const [near, far] = [at(workloads, 0), at(workloads, 1)];
  const policy = "src 0.0.0.0/0 dst 0.0.0.0/0 dir out";
  await one.sh(`ip xfrm policy add ${policy} action allow`);
  await near.tries(`ping -c 5 -i 0.1 -W 0.1 ${far.ip}`);
  await one.sh(`ip xfrm policy del ${policy}`);
  const silent = await waitFor("the check to have the same result as a ping", async () => {
    const reaches = await near.reaches(far.ip);
    const found = await check(scene);
    const isWell = outcomes(found)[0]?.every((outcome) => outcome === "ok");
    return reaches === isWell && { found: reaches ? null : found };
  });
  if (silent.found !== null) {
    assert.match(reason(silent.found, 0), /^host1 would send .* in the clear/);
  }
  await one.sh("ip route flush cache");
}

/** Changes the key with which host2 receives, while its agent is stopped. */
async function otherKey(
  scene: EncryptedScene,
  { encryption: { port } }: EncryptedNetwork,
  one: ClusterHost,
  two: ClusterHost,
) {
  const sa = (await sasOf(two)).find(({ src }) => src === one.address);
  assert(sa !== undefined);
  const key = [...crypto.getRandomValues(new Uint8Array(36))].map((byte) =>
    byte.toString(16).padStart(2, "0")
  ).join("");
  const ends = `src ${one.address} dst ${two.address}`;
  const name = `${ends} proto esp spi 0x${sa.spi.toString(16)}`;
  const reqid = 0x41470000 + ((sa.spi >>> 16) & 0x1fff);
  await scene.whileStopped([two], async () => {
    await two.sh(`ip xfrm state delete ${name}
      ip xfrm state add ${name} reqid ${reqid} mode transport flag esn replay-window 1024 \
        aead 'rfc4106(gcm(aes))' 0x${key} 128 \
        sel src ${one.address}/32 dst ${two.address}/32 proto udp sport ${port} dport ${port}`);
  });
  const found = await check(scene);
  assert.deepEqual(outcomes(found), [["key", "key"], ["ok", "ok"]]);
  await waitFor("the command to name the cause", async () => {
    const { status, stdout } = await scene.manager.agent("network", "check", "shop");
    assert.equal(status, NOT_AS_WANTED);
    assert.match(
      stdout,
      /^host1 +host2 +key +key\n(.*\n)*1 of 2 directions work\n- ESP from host1/m,
    );
    return true;
  });
  assert.match(reason(found, 0), /ESP from host1 reaches host2 but fails the integrity check/);
  await scene.rotate("shop");
  await scene.settled("shop");
}

async function counted(scene: EncryptedScene, two: ClusterHost): Promise<void> {
  const isRefusal = ({ name }: { name: string }) => name === "XfrmInStateProtoError";
  const own = await waitFor("the host to count it", async () => {
    const { ipsec } = await two.socket.get<HostStatus>("/v1/self");
    assert.deepEqual(ipsec?.networks.map(({ networkName }) => networkName), ["shop"]);
    return ipsec?.refused.find(isRefusal);
  });
  assert(own.packets > 0);
  assert.match(
    own.meaning,
    /forged or damaged, or the two hosts have different keys/,
  );
  assert.match((await two.agent("status")).stdout, /^XfrmInStateProtoError +- +[1-9]/m);
  const reported = await waitFor("the managers to know of it", async () => {
    const node = await scene.manager.socket.get<NodeView>("/v1/nodes/host2");
    return node.ipsec?.refused.find(isRefusal);
  });
  assert(reported.packets > 0);
}
