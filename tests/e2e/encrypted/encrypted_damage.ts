/**
 * Manual changes to the kernel of a host: no packet of an encrypted network leaves in the clear, also before the
 * agent notices the change. Then the agent repairs it.
 */
import assert from "node:assert/strict";
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import {
  at,
  type EncryptedNetwork,
  type EncryptedScene,
  REKEY_MS,
} from "../../lab/esp/encrypted_scene.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

/** Number of packets that are sent before the repair. */
const SENT = 50;
const XFRM_SYSCTLS = [
  "all.disable_xfrm",
  "eth0.disable_xfrm",
  "all.disable_policy",
  "eth0.disable_policy",
];

/** A manual change. The agent cannot repair one that has `undo`. */
interface Damage {
  readonly what: string;
  readonly script: string;
  readonly undo?: string;
}

const DAMAGES: readonly Damage[] = [
  { what: "the policies are flushed", script: "ip xfrm policy flush" },
  { what: "the SAs are flushed", script: "ip xfrm state flush" },
  { what: "both are flushed", script: "ip xfrm policy flush; ip xfrm state flush" },
  { what: "the second guard is deleted", script: "nft delete table inet agent_guard" },
  { what: "all of nftables is flushed", script: "nft flush ruleset" },
  {
    what: "the firewall is flushed, and accepts everything",
    script: "for table in filter raw mangle; do iptables-legacy -w -t $table -F; done; " +
      "for chain in INPUT OUTPUT FORWARD; do iptables-legacy -w -P $chain ACCEPT; done",
  },
  { what: "the VXLAN device is set down", script: "ip -n agent-shop link set vxlan0 down" },
  {
    what: "the VXLAN device is set down, and up",
    script: "ip -n agent-shop link set vxlan0 down; ip -n agent-shop link set vxlan0 up",
  },
  {
    what: "the VXLAN device is up without policies",
    script: "ip xfrm policy flush; ip -n agent-shop link set vxlan0 down; " +
      "ip -n agent-shop link set vxlan0 up",
  },
  ...XFRM_SYSCTLS.map((name) => ({
    what: `the sysctl ${name} is set`,
    script: `sysctl -qw net.ipv4.conf.${name}=1`,
    undo: `sysctl -qw net.ipv4.conf.${name}=0`,
  })),
  {
    what: "policies are switched off on loopback",
    script: "sysctl -qw net.ipv4.conf.lo.disable_policy=1",
  },
];

interface Pair {
  readonly scene: EncryptedScene;
  readonly one: ClusterHost;
  readonly two: ClusterHost;
  readonly near: Workload;
  readonly far: Workload;
}

/** Makes each manual change on one of two hosts, then on the other. */
export async function damage(
  t: Deno.TestContext,
  scene: EncryptedScene,
  { workloads }: EncryptedNetwork,
): Promise<void> {
  const [one, two] = [at(scene.hosts, 0), at(scene.hosts, 1)];
  const pair = { scene, one, two, near: at(workloads, 0), far: at(workloads, 1) };
  for (const { what, script, undo } of DAMAGES) {
    await t.step(`${what} on one host`, () => survives(pair, [one], script, undo));
    await t.step(`${what} on the other`, () => survives(pair, [two], script, undo));
  }
  await t.step("the policies are deleted one by one", () => oneByOne(pair));
  await t.step("the route to a peer uses a different device", () => otherRoute(pair));
}

/** Makes the change while the agents are stopped. Sends packets both ways before and after they notice it. */
async function survives(
  pair: Pair,
  hosts: readonly ClusterHost[],
  script: string,
  undo?: string,
): Promise<void> {
  const { scene, one, two } = pair;
  using forth = new UdpPair(pair.near, pair.far);
  using back = new UdpPair(pair.far, pair.near);
  const from = await scene.watch.mark();
  const send = () => {
    for (const udp of [forth, back]) {
      const { sent } = udp;
      udp.send(SENT);
      assert.equal(udp.sent, sent + SENT, "the workload still sends");
    }
  };
  await scene.whileStopped([one, two], async () => {
    for (const host of hosts) await host.sh(script);
    send();
  });
  send();
  if (undo !== undefined) { for (const host of hosts) await host.sh(undo); }
  await forth.getsThrough(REKEY_MS);
  await back.getsThrough(REKEY_MS);
  for (const host of [one, two]) await scene.repaired(host);
  assert.deepEqual((await scene.watch.look(from)).leaks, []);
}

async function oneByOne(pair: Pair): Promise<void> {
  const { scene, one, two } = pair;
  using udp = new UdpPair(pair.near, pair.far);
  const from = await scene.watch.mark();
  const list = await one.sh("ip -s xfrm policy list");
  const policies = [...list.matchAll(/^\s+dir (in|out) action \w+ index (\d+)/gm)];
  assert(policies.length >= 5, "three blocks and two for the pair");
  for (const [, direction, index] of policies) {
    await scene.whileStopped([one, two], async () => {
      await one.sh(`ip xfrm policy delete dir ${direction} index ${index}`);
      udp.send(SENT);
    });
    await udp.getsThrough();
    await scene.repaired(one);
  }
  assert.deepEqual((await scene.watch.look(from)).leaks, []);
}

async function otherRoute(pair: Pair): Promise<void> {
  const { scene, one, two } = pair;
  const { underlay } = scene.lab;
  using udp = new UdpPair(pair.near, pair.far);
  const pid = one.lab.netns.split("/")[2];
  await underlay.exec(
    ...["ip", "link", "add", "port2-one", "master", "underlay", "up", "type", "veth"],
    ...["peer", "name", "eth9", "netns", `/proc/${pid}/ns/net`],
  );
  const from = await scene.watch.mark();
  await one.sh(`ip link set eth9 up; ip route add ${two.address}/32 dev eth9 src ${one.address}`);
  await udp.getsThrough();
  await scene.whileStopped([one, two], async () => {
    await one.sh("ip xfrm policy flush");
    udp.send(SENT);
  });
  await udp.getsThrough();
  await one.sh(`ip route del ${two.address}/32 dev eth9; ip link del eth9`);
  // Otherwise it would keep sending to the MAC address of the deleted device for longer than requests wait.
  await two.sh("ip neigh flush dev eth0");
  using back = new UdpPair(pair.far, pair.near);
  await udp.getsThrough();
  await back.getsThrough();
  await scene.repaired(one);
  assert.deepEqual((await scene.watch.look(from)).leaks, []);
}
