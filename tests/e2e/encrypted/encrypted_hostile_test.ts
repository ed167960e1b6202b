// needs: root netns vxlan esp flower nft
/**
 * Other software on the hosts of an encrypted network: whatever it adds or removes, nothing leaves in the clear,
 * and all workloads reach each other again within seconds. The test of ChaCha20 shares this cluster.
 */
import assert from "node:assert/strict";
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import { hideAes } from "../../lab/cluster/encryption.ts";
import { StrongSwan } from "../../lab/cluster/strongswan.ts";
import { at, EncryptedScene, pairs, REKEY_MS, sanitized } from "../../lab/esp/encrypted_scene.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";
import { chacha } from "./encrypted_chacha.ts";

/** Moves the second underlay device, which {@linkcode addCable} has made, to the host. */
const PLUG = "ip -n spare link set eth9 netns 1";

/** The path check rightly reports this route as a fault, so it comes after the steps that wait for ready hosts. */
const NARROW_ROUTE = "ip route add 192.0.2.0/25 dev eth0 mtu 1400";

/** One host of each kind, with the script that makes it one. */
const HOSTS = {
  "a host with a traffic shaper's ingress qdisc": "tc qdisc add dev eth0 handle ffff: ingress",
  "a host that routes by nexthop objects": `echo 0 >/proc/sys/net/ipv4/nexthop_compat_mode
    ${PLUG}; ip link set eth9 up; ip nexthop add id 9 dev eth9
    for peer in 192.0.2.1 192.0.2.3; do ip route add $peer nhid 9 src 192.0.2.2; done`,
  // So the host fragments ESP, and also packets that would leave in the clear.
  "a host with a smaller MTU to its peers": NARROW_ROUTE,
};

/** A change by other software on one of the hosts. */
interface Hazard {
  readonly on: keyof typeof HOSTS;
  readonly what: string;
  readonly before?: string;
  /** Run while the agents are stopped. Packets are sent after each command. */
  readonly unseen: readonly string[];
  readonly after?: string;
}

const FLUSH = "ip xfrm policy flush";
const PASS = "src 0.0.0.0/0 dst 0.0.0.0/0 dir out";
const REJECT = "INPUT -p udp --dport 20000:28191 -j REJECT --reject-with icmp-host-prohibited";
const NEW_DEVICES = "/proc/sys/net/ipv4/conf/default/disable_xfrm";

const HAZARDS: readonly Hazard[] = [
  {
    on: "a host with a traffic shaper's ingress qdisc",
    what: "has its policies flushed",
    unseen: [FLUSH],
  },
  {
    on: "a host that routes by nexthop objects",
    what: "has its policies flushed",
    unseen: [FLUSH],
  },
  {
    on: "a host with a smaller MTU to its peers",
    what: "has its policies flushed",
    unseen: [FLUSH],
  },
  {
    on: "a host with a smaller MTU to its peers",
    what: "has a foreign policy for a moment, which allows everything",
    unseen: [`ip xfrm policy add ${PASS} action allow`, `ip xfrm policy delete ${PASS}`],
  },
  {
    on: "a host with a smaller MTU to its peers",
    what: "has a firewall that rejects decrypted packets, and its policies flushed",
    before: `iptables-nft -I ${REJECT}`,
    unseen: [FLUSH],
    after: `iptables-nft -D ${REJECT}`,
  },
  {
    on: "a host with a smaller MTU to its peers",
    what: "gets a new device on which IPsec is switched off, and a route over it",
    before: `echo 1 >${NEW_DEVICES}; ${PLUG}`,
    unseen: ["ip link set eth9 up; ip route add 192.0.2.1 dev eth9 src 192.0.2.3"],
    after: `ip link delete eth9; echo 0 >${NEW_DEVICES}`,
  },
];

const RESTARTS = 3;

Deno.test(
  "an encrypted network beside other software",
  sanitized,
  (t) =>
    EncryptedScene.run(3, async (scene) => {
      for (const [index, script] of Object.values(HOSTS).entries()) {
        const host = at(scene.hosts, index);
        await addCable(scene, host);
        if (script !== NARROW_ROUTE) await host.sh(script);
      }
      const trio = await scene.add("trio");
      await t.step("pairs with a host without AES change to ChaCha20 and back", (t) =>
        chacha(t, scene, trio));
      await at(scene.hosts, 2).sh(NARROW_ROUTE);
      const { workloads } = trio;
      const step = (what: string, action: () => Promise<void>) =>
        t.step(what, async () => {
          const from = await scene.watch.mark();
          await action();
          await allReach(workloads);
          assert.deepEqual((await scene.watch.look(from)).leaks, []);
        });
      for (const hazard of HAZARDS) {
        await step(`${hazard.on} ${hazard.what}`, () =>
          endure(scene, workloads, hazard));
      }
      await step(
        "a host on which strongSwan starts and stops repeatedly",
        () => restartStrongSwan(at(scene.hosts, 2), workloads),
      );
    }, { prepare: (hosts) => hideAes(at(hosts, 1)) }),
);

/** Makes a second underlay device, which is not in the host's namespace yet. Both have the same MAC address. */
async function addCable({ lab }: EncryptedScene, host: ClusterHost): Promise<void> {
  const mac = (await host.sh("ip netns add spare; cat /sys/class/net/eth0/address")).trim();
  await lab.underlay.exec(
    ...["ip", "link", "add", `spare-${host.name}`, "master", "underlay", "up", "type", "veth"],
    ...["peer", "name", "eth9", "address", mac, "netns", host.lab.path("/run/netns/spare")],
  );
}

async function endure(
  scene: EncryptedScene,
  workloads: readonly Workload[],
  { on, before = "true", unseen, after = "true" }: Hazard,
): Promise<void> {
  const host = at(scene.hosts, Object.keys(HOSTS).indexOf(on));
  await host.sh(before);
  await scene.whileStopped(scene.hosts, async () => {
    for (const script of unseen) {
      await host.sh(script);
      sendAll(workloads);
    }
  });
  sendAll(workloads);
  await host.sh(after);
}

/** The host sends all the time, and all workloads send to each other after each step. */
async function restartStrongSwan(
  host: ClusterHost,
  workloads: readonly Workload[],
): Promise<void> {
  const strongSwan = await StrongSwan.prepare(host);
  using udp = new UdpPair(at(workloads, 2), at(workloads, 0));
  const stopSending = udp.keepSending(50);
  try {
    for (let restart = 0; restart < RESTARTS; restart++) {
      await strongSwan.start();
      sendAll(workloads);
      await strongSwan.stop();
      sendAll(workloads);
    }
  } finally {
    stopSending();
  }
}

/** Datagrams that leave a workload in one packet, and in two fragments. */
const SIZES = [{ textBytes: 64 }, { textBytes: 2000 }];
const SENT = 5;

/** Every workload sends to every other. The datagrams need not arrive. */
function sendAll(workloads: readonly Workload[]): void {
  for (const [near, far] of pairs(workloads)) {
    for (const size of SIZES) {
      using udp = new UdpPair(near, far, size);
      udp.send(SENT);
      assert.equal(udp.sent, SENT, "the workload still sends");
    }
  }
}

/** Waits until every workload reaches every other. */
async function allReach(workloads: readonly Workload[]): Promise<void> {
  const end = performance.now() + REKEY_MS;
  for (const [near, far] of pairs(workloads)) {
    for (const size of SIZES) {
      using udp = new UdpPair(near, far, size);
      await udp.getsThrough(end - performance.now());
    }
  }
}
