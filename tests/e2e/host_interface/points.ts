/**
 * What a host's interface gives and what it must not open, on a plain or an encrypted network.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { HostInterface } from "../../../src/model/mod.ts";
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import { assertTablesLoad } from "../../lab/cluster/firewalls.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { UnderlayWatch } from "../../lab/traffic/underlay_watch.ts";
import {
  answers,
  attachHost,
  closed,
  type Place,
  type Scene,
  sendMarker,
  serveAt,
  withScene,
} from "./scene.ts";

/** Both hosts are on `shop`. `one` has opened port 5432 there, and is on `bank`, too. */
interface Attached extends Scene {
  readonly encrypted: boolean;
  readonly wire: UnderlayWatch;
  readonly first: HostInterface;
  readonly second: HostInterface;
  readonly inBank: HostInterface;
  /** On `one` and `bank`. */
  readonly teller: Workload;
}

const [DATABASE, PRIVATE] = [5432, 8000];

const dig = async (from: Place, server: string, name: string) =>
  (await from.sh(`dig +short @${server} ${name}`)).trim();

const POINTS: Readonly<Record<string, (scene: Attached) => Promise<void>>> = {
  async "the host reaches workloads of its own and of a different host"({ one, near, far, first }) {
    await answers(one, near.ip, 80, `near sees ${first.ip}`);
    await answers(one, far.ip, 80, `far sees ${first.ip}`);
  },
  async "the host and the workloads get each other's names"({ one, far, first }) {
    assert.equal(await dig(one, first.nameServer, "far.shop"), far.ip);
    assert.equal(await dig(far, first.nameServer, "host1"), first.ip);
  },
  async "workloads and hosts reach the opened port, and ping"({ two, near, far, first, second }) {
    await answers(near, first.ip, DATABASE, `database sees ${near.ip}`);
    await answers(far, first.ip, DATABASE, `database sees ${far.ip}`);
    await answers(two, first.ip, DATABASE, `database sees ${second.ip}`);
    assert(await far.reaches(first.ip));
  },
  async "other ports stay closed, and so do other addresses"({ one, near, far, first, teller }) {
    await near.sh(`ip route add ${one.address} via ${first.ip}`);
    await Promise.all([
      closed(near, first.ip, PRIVATE),
      closed(far, first.ip, PRIVATE),
      closed(near, one.address, PRIVATE),
      closed(teller, first.ip, DATABASE),
    ]);
    await near.sh(`ip route del ${one.address}`);
  },
  async "a host on two networks is no router between them"({ near, first, inBank, teller }) {
    assert(await teller.reaches(inBank.ip));
    await teller.sh(`ip route add ${subnetOf(first)} via ${inBank.ip}`);
    await assertUnheard(near, teller, near.host);
    await Promise.all([closed(teller, first.ip, DATABASE), closed(teller, inBank.ip, DATABASE)]);
    await teller.sh(`ip route del ${subnetOf(first)}`);
  },
  async "the interface outlasts a killed agent, which then changes nothing"({ one, far, first }) {
    const index = () => one.sh(`cat /sys/class/net/${first.interface}/ifindex`);
    const before = await index();
    await one.killAgent();
    await answers(one, far.ip, 80, `far sees ${first.ip}`);
    await closed(far, first.ip, PRIVATE);
    await one.restartAgent();
    await answers(far, first.ip, DATABASE, `database sees ${far.ip}`);
    assert.deepEqual([await index(), await one.plan()], [before, []]);
  },
  async "`agent network check` finds no fault, and the tables can be saved"({ one }) {
    await one.must("network", "check", "shop");
    await assertTablesLoad(one, "agent_host", "agent_gateway");
  },
  async "the interface follows the MTU, and new keys"({ one, far, first, encrypted }) {
    const mtu = async () => Number(await one.sh(`cat /sys/class/net/${first.interface}/mtu`));
    const pingFull = async () => one.sh(`ping -c 1 -W 5 -M do -s ${await mtu() - 28} ${far.ip}`);
    assert.equal(await mtu(), far.attachment.interfaces[0]?.mtuBytes);
    await pingFull();
    await one.socket.patch("/v1/networks/shop", { mtuBytes: 1300 });
    await waitFor("the new MTU", async () => await mtu() === 1300);
    if (encrypted) await one.must("network", "rotate", "shop", "--wait");
    await pingFull();
  },
  async "nothing leaves when interface and routes are lost, and they come back"(scene) {
    const { one, far, first } = scene;
    const losses = [
      `ip route del ${subnetOf(first)} dev ${first.interface}`,
      `ip link set ${first.interface} down`,
      `ip link del ${first.interface}`,
      "ip route flush type unreachable",
    ];
    // Stopped, the agent cannot repair a loss before the datagram is sent.
    await whileStopped(one, async () => {
      for (const loss of losses) {
        await one.sh(loss);
        await sendMarker(one, far.ip);
      }
      assert.match(await one.sh(`ip route get ${far.ip}`), / dev eth0 /);
    });
    for (const loss of [...losses, "true"]) {
      await answers(one, far.ip, 80, `far sees ${first.ip}`);
      await one.sh(loss);
      await sendMarker(one, far.ip);
    }
    await assertWire(scene);
  },
  async "after the ruleset was flushed, nothing leaves, and the ports close again"(scene) {
    const { one, far, first } = scene;
    await one.sh("nft flush ruleset");
    await sendMarker(one, far.ip);
    await waitFor("the table", () => one.sh("nft list set ip agent_gateway fenced"), 10_000);
    await answers(far, first.ip, DATABASE, `database sees ${far.ip}`);
    await closed(far, first.ip, PRIVATE);
    await assertWire(scene);
  },
  // Last, because the neighbour's own packets are bare.
  async "a neighbour with a route via the host reaches no workload, nor the host's address"(scene) {
    const { one, outside, near, first } = scene;
    await outside.sh(`ip route add ${subnetOf(first)} via ${one.address}`);
    await answers(outside, one.address, DATABASE, `database sees ${outside.address}`);
    await assertUnheard(near, outside, one);
    await closed(outside, first.ip, DATABASE);
  },
};

/** Runs all points as steps, beside running agents. */
export function testPoints(t: Deno.TestContext, { encrypted }: { encrypted: boolean }) {
  return withScene({ encrypted }, async (scene) => {
    const { lab, one, two } = scene;
    await one.createNetwork("bank");
    const teller = await one.addWorkload("teller", ["bank"]);
    await Promise.all([serveAt(one, "database", DATABASE), serveAt(one, "private", PRIVATE)]);
    await answers(one, one.address, PRIVATE, `private sees ${one.address}`);
    for (const host of [one, two]) await host.sh("echo 1 >/proc/sys/net/ipv4/ip_forward");
    const wire = await UnderlayWatch.start(lab, { plain: !encrypted });
    const first = await attachHost(one, "shop", "--open", `${DATABASE}`);
    const [second, inBank] = await Promise.all([attachHost(two, "shop"), attachHost(one, "bank")]);
    const attached = { ...scene, encrypted, wire, first, second, inBank, teller };
    for (const [name, point] of Object.entries(POINTS)) await t.step(name, () => point(attached));
    await wire.stop();
  });
}

function subnetOf({ nameServer, prefixLength }: HostInterface): string {
  return `${nameServer.replace(/1$/, "0")}/${prefixLength}`;
}

/** Since before the first interface, the wire has carried only the network's own encapsulation and the agents' TLS. */
async function assertWire({ wire, encrypted }: Attached): Promise<void> {
  const { counts, leaks } = await wire.look();
  assert.deepEqual(leaks, []);
  assert.equal(counts.icmp, 0);
  assert(counts[encrypted ? "esp" : "vxlan"] >= 20, JSON.stringify(counts));
}

/** A datagram needs no way back. So the workload's capture must have the friend's, and not the stranger's before it. */
async function assertUnheard(workload: Workload, stranger: Place, friend: Place): Promise<void> {
  const where = { host: workload.host.lab, netns: workload.name, device: "eth0" };
  const capture = await Capture.start({ ...where, filter: "udp port 9 or udp port 10" });
  // The first packet by a new next hop waits for ARP, and could be overtaken.
  await closed(stranger, workload.ip);
  await sendMarker(stranger, workload.ip);
  await friend.sh(`bash -c 'echo >/dev/udp/${workload.ip}/10'`);
  await capture.sees(/\.10: UDP/);
  assert.deepEqual(await capture.stop("udp port 9"), []);
}

async function whileStopped(host: ClusterHost, work: () => Promise<void>): Promise<void> {
  await host.sh(`kill -STOP ${host.agentPid()}`);
  try {
    await work();
  } finally {
    await host.sh(`kill -CONT ${host.agentPid()}`);
  }
}
