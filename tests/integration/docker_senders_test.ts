// needs: root netns nft
// After a change of rules: RECORD=1 ./scripts/test integration docker_senders
/** The sender check on `docker_gwbridge`, with a real bridge. The test plays dockerd, so it decides when that answers. */
import assert from "node:assert/strict";
import { Slicer } from "../../src/base/mod.ts";
import { MachineHost } from "../../src/host/machine/mod.ts";
import { DockerSendersPart } from "../../src/kernel/border/mod.ts";
import { BRIDGE_NETFILTER } from "../../src/kernel/host_namespace/mod.ts";
import { Problems, Round } from "../../src/kernel/round/mod.ts";
import { openNamespace, systemClock, Watcher } from "../../src/lib/sys/mod.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { TestLab } from "../lab/hosts.ts";
import { arrivals, frame, newTag } from "../lab/traffic/arrivals.ts";
import { digits, ipv4, ipv6, linkLocal } from "../lab/traffic/false_frames.ts";
import { UdpSocket } from "../lab/traffic/sockets.ts";

const GOLDEN = new URL("../golden/rulesets/docker/agent_docker.nft", import.meta.url);
const BRIDGE = "docker_gwbridge";
const BROADCAST = "ff:ff:ff:ff:ff:ff";
const FREE = { mac: "02:42:00:00:00:99", ip: "172.18.0.99", ip6: "fd00:18::99" };

const addressesOf = (name: string, last: number) => (
  { name, mac: `02:42:00:00:00:0${last}`, ip: `172.18.0.${last}`, ip6: `fd00:18::${last}` }
);
const GATEWAY = addressesOf("host", 1);
const [SHOP, VPN, SWARM, LATE] = ["shop", "vpn", "swarm", "late"]
  .map((name, at) => addressesOf(name, at + 2));
type Addresses = typeof GATEWAY;

const ether = (from: string, to = GATEWAY.mac) => digits(to) + digits(from);
const arp = (mac: string, ip: string) =>
  `08060001080006040002${digits(mac)}${digits(ip)}${digits(GATEWAY.mac)}${digits(GATEWAY.ip)}`;
const advertisement = (from: string, target: string) =>
  ipv6(from, GATEWAY.ip6, "3a", `8800000020000000${digits(target)}`);

/** The frames with which one container claims addresses. Each has one address of `other`. */
function claims(own: Addresses, other: typeof FREE): Record<string, string> {
  const head = ether(own.mac);
  return {
    "MAC": ether(other.mac) + ipv4(own.ip, GATEWAY.ip),
    "IPv4": head + ipv4(other.ip, GATEWAY.ip),
    "IPv4 in VLAN 0": `${head}81000000${ipv4(other.ip, GATEWAY.ip)}`,
    "IPv4 behind two tags": `${head}8100000081000000${ipv4(other.ip, GATEWAY.ip)}`,
    "ARP": head + arp(own.mac, other.ip),
    "IPv6": head + ipv6(other.ip6, GATEWAY.ip6),
    "neighbour advertisement": head + advertisement(own.ip6, other.ip6),
  };
}

/** A host with Docker's bridge, and the part in rounds of its own. */
class Scene {
  /** The containers that dockerd tells about. */
  readonly listed = new Set<Addresses>();
  skewMs = 0;
  part: DockerSendersPart;
  #attached: readonly Addresses[] = [];
  desired = this.#desire("node");

  constructor(readonly host, readonly machine: MachineHost, readonly namespace) {
    this.part = this.#newPart();
  }

  sh(script: string): Promise<string> {
    return this.host.exec("sh", "-ec", script);
  }

  pathOf({ name }: Addresses): string {
    return this.host.path(`/run/netns/${name}`);
  }

  partyOf(one: Addresses) {
    return { name: one.name, netns: this.pathOf(one) };
  }

  async plug({ name, mac }: Addresses): Promise<void> {
    await this.sh(`ip netns add ${name}
      ip link add veth-${name} master ${BRIDGE} up type veth peer name eth1 address ${mac} netns ${name}
      ip -n ${name} link set eth1 up`);
  }

  attach(attached: readonly Addresses[], nodeId = "node"): Promise<void> {
    this.#attached = attached;
    this.desired = this.#desire(nodeId);
    return this.round();
  }

  async round(): Promise<void> {
    const options = { names: new Set(), full: false, isNewest: () => true };
    const round = new Round({ ...options, desired: this.desired, problems: new Problems() });
    await this.part.finder.look(round);
    await this.part.apply(round);
  }

  /** Does a round whenever the part asks for one. */
  async until(what: string, holds: () => unknown): Promise<void> {
    await waitFor(what, async () => {
      this.part.poll();
      if (this.part.hasWork) await this.round();
      return await holds();
    });
  }

  lists(pattern: RegExp): Promise<void> {
    return this.until(`${pattern}`, async () => pattern.test(await this.sh("nft list ruleset")));
  }

  restart(): Promise<void> {
    this.part.close();
    this.part = this.#newPart();
    return this.round();
  }

  /** The names of those frames of a container that reach the host. */
  passing(from: Addresses, frames: Record<string, string>): Promise<string[]> {
    const send = (one: string) => frame(this.partyOf(from), "eth1", one);
    return arrivals(
      { host: this.host, device: BRIDGE },
      Object.fromEntries(Object.entries(frames).map(([name, one]) => [name, send(one)])),
      send(ether(from.mac) + ipv4(from.ip, GATEWAY.ip)),
    );
  }

  #desire(nodeId: string) {
    const endpoints = this.#attached.map((one) => ({
      id: one.name,
      name: one.name,
      networkId: `of-${one.name}`,
      target: { kind: "handover", path: this.pathOf(one) },
    }));
    return { host: { nodeId }, networks: [], retained: [], endpoints };
  }

  #newPart(): DockerSendersPart {
    const clock = {
      ...systemClock,
      schedule: systemClock.schedule.bind(systemClock),
      monotonicMs: () => systemClock.monotonicMs() + this.skewMs,
    };
    const answers = () =>
      [...this.listed].map((one) => [this.pathOf(one), { mac: one.mac, ips: [one.ip, one.ip6] }]);
    return new DockerSendersPart({
      host: this.machine,
      namespace: this.namespace,
      clock,
      slicer: new Slicer(systemClock),
      askDocker: () => Promise.resolve(new Map(answers())),
      onNews: () => {},
    });
  }
}

Deno.test("a container sends on Docker's bridge only with the addresses that Docker gave it", async (t) => {
  await using lab = await TestLab.start();
  await using watcher = new Watcher();
  const host = await lab.addHost("host", { address: "192.0.2.1/24", routes: [] });
  using namespace = openNamespace(host.netns);
  const open = ({ path }) => {
    try {
      return openNamespace(path);
    } catch {
      return null;
    }
  };
  const machine = new MachineHost(watcher, { open });
  // The test decides whether the kernel seems to have br_netfilter.
  let settings = [[BRIDGE_NETFILTER, "0"]];
  machine.readSysctls = () => new Map(settings);
  const scene = new Scene(host, machine, namespace);
  using _part = { [Symbol.dispose]: () => scene.part.close() };
  const step = async (name: string, work: () => Promise<void>) =>
    assert(await t.step(name, work), "later steps build on this one");
  const verified = (count: number) =>
    scene.until(`${count} verified containers`, () => scene.part.verified.length === count);
  const everyClaim = Object.keys(claims(VPN, SHOP));

  await scene.sh(`ip link add ${BRIDGE} address ${GATEWAY.mac} up type bridge
    ip link set ${BRIDGE} addrgenmode none; ip -6 address flush dev ${BRIDGE}
    ip address add ${GATEWAY.ip}/16 dev ${BRIDGE}; ip address add ${GATEWAY.ip6}/64 dev ${BRIDGE} nodad`);
  for (const one of [SHOP, VPN, SWARM]) await scene.plug(one);

  await step("without the table, every claim arrives", async () => {
    assert.deepEqual(await scene.passing(VPN, claims(VPN, SHOP)), everyClaim);
  });

  await step("only its own pass, whatever it had configured before the check", async () => {
    await scene.sh(`ip -n vpn address add ${FREE.ip}/16 dev eth1`);
    scene.listed.add(SHOP).add(VPN);
    await scene.attach([SHOP, VPN]);
    await verified(2);
    const [head, local] = [ether(VPN.mac), linkLocal(VPN.mac)];
    const honest = {
      "ARP": head + arp(VPN.mac, VPN.ip),
      "IPv6": head + ipv6(VPN.ip6, GATEWAY.ip6),
      "link-local": head + ipv6(local, GATEWAY.ip6),
      "neighbour advertisement": head + advertisement(VPN.ip6, VPN.ip6),
    };
    assert.deepEqual(await scene.passing(VPN, honest), Object.keys(honest));
    for (const other of [SHOP, SWARM, GATEWAY, FREE]) {
      const more = {
        "MAC in ARP": head + arp(other.mac, VPN.ip),
        "link-local": head + ipv6(linkLocal(other.mac), GATEWAY.ip6),
        "router advertisement": head + ipv6(local, "ff02::1", "3a", "8600000040000708"),
      };
      assert.deepEqual(await scene.passing(VPN, { ...claims(VPN, other), ...more }), []);
    }
  });

  await step(
    "a frame that skips the bridge's hooks moves no address, and reaches no socket",
    async () => {
      using server = UdpSocket.open(host.netns, { ip: "0.0.0.0", port: 9 });
      await scene.sh("for one in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$one; done");
      const toLldp = (mac: string) => ether(mac, "01:80:c2:00:00:0e") + ipv4(FREE.ip, GATEWAY.ip);
      const learned = async () =>
        (await scene.sh("bridge fdb show")).match(/^02:42:\S+(02|99) dev \S+/gm)?.sort();
      const send = (from: Addresses) => {
        for (const { mac } of [SHOP, FREE]) {
          frame(scene.partyOf(from), "eth1", toLldp(mac))(
            newTag(),
          );
        }
      };
      send(VPN);
      assert.equal(server.count(0), 0);
      assert.deepEqual(await learned(), [`${SHOP.mac} dev veth-shop`]);
      send(SWARM);
      assert.equal(server.count(2), 2);
      assert.deepEqual(await learned(), [
        `${SHOP.mac} dev veth-shop`,
        `${FREE.mac} dev veth-swarm`,
      ]);
    },
  );

  await step("it gets no frame that the bridge floods for a neighbour", async () => {
    const send = (mac: string, ip: string) =>
      frame(host, BRIDGE, ether(GATEWAY.mac, mac) + ipv4(GATEWAY.ip, ip));
    const probes = {
      flooded: send("02:42:00:00:00:98", SHOP.ip),
      misdirected: send(VPN.mac, SHOP.ip),
      broadcast: send(BROADCAST, "172.18.255.255"),
    };
    const at = (one: Addresses) =>
      arrivals({ host, netns: one.name, device: "eth1" }, probes, send(one.mac, one.ip));
    assert.deepEqual(await at(VPN), ["broadcast"]);
    assert((await at(SWARM)).includes("flooded"));
  });

  await step("a container that is not attached is not checked", async () => {
    assert.deepEqual(await scene.passing(SWARM, claims(SWARM, FREE)), everyClaim);
  });

  await step("a VPN container may send from what the host routes through it", async () => {
    const from = (one: Addresses, ip: string) => ether(one.mac) + ipv4(ip, GATEWAY.ip);
    const frames = { client: from(VPN, "172.30.0.9"), neighbour: from(VPN, SHOP.ip) };
    assert.deepEqual(await scene.passing(VPN, frames), []);
    await scene.sh(`ip route add 172.16.0.0/12 via ${VPN.ip} table 100`);
    await scene.lists(/172\.16\.0\.0\/12/);
    assert.deepEqual(await scene.passing(VPN, frames), ["client"]);
    assert.deepEqual(await scene.passing(SHOP, { client: from(SHOP, "172.30.0.9") }), []);
  });

  await step("a new container claims no known address, even before its port is seen", async () => {
    await scene.attach([SHOP, VPN, LATE]);
    await scene.plug(LATE);
    assert.deepEqual(await scene.passing(LATE, claims(LATE, SHOP)), []);
  });

  await step("the table is the golden one, and can be loaded again", async () => {
    const timeless = (ruleset: string) =>
      ruleset.replace(/(set waiting \{[^}]*elements = \{)[^}]*/, "$1 … ");
    const text = timeless(await scene.sh("nft list ruleset | tee /run/saved.nft"));
    if (Deno.env.has("RECORD")) Deno.writeTextFileSync(GOLDEN, text);
    assert.equal(text, Deno.readTextFileSync(GOLDEN));
    assert.equal(
      timeless(await scene.sh("unshare -n sh -ec 'nft -f /run/saved.nft; nft list ruleset'")),
      text,
    );
  });

  await step("nor while dockerd does not answer, which is a fault after a while", async () => {
    await scene.sh("ip route flush table 100");
    await scene.lists(/veth-late/);
    assert.deepEqual(await scene.passing(LATE, claims(LATE, SHOP)), []);
    assert.deepEqual(scene.part.faults(), []);
    assert.equal(scene.part.addressesInUse, null);
    scene.skewMs += 60_000;
    await scene.until("the fault", () => scene.part.faults().length > 0);
    assert.deepEqual(scene.part.faults().map(({ code, subject }) => [code, subject]), [
      ["container-unverified", "late"],
    ]);
    scene.listed.add(LATE);
    await verified(3);
    assert.deepEqual(scene.part.faults(), []);
  });

  await step("a new agent needs no dockerd, and a lost endpoint frees nothing", async () => {
    scene.listed.clear();
    await scene.restart();
    await scene.attach([SHOP, LATE]);
    assert.deepEqual(scene.part.verified.map(({ networkIds }) => `${networkIds}`).sort(), [
      "of-late",
      "of-shop",
    ]);
    assert.deepEqual(await scene.passing(VPN, claims(VPN, FREE)), []);
    assert(scene.part.addressesInUse.map(String).includes(VPN.ip));
    assert.deepEqual(await scene.part.plan(), []);
  });

  await step("while no agent runs, a stranger can reuse an address", async () => {
    await scene.sh("ip link delete veth-late");
    assert.deepEqual(await scene.passing(SWARM, claims(SWARM, LATE)), everyClaim);
  });

  await step(
    "the wait for a port that never comes ends after a while, or with the agent",
    async () => {
      const isWaiting = async () =>
        (await scene.sh("nft list set bridge agent_docker waiting")).includes("expires");
      await scene.attach([SHOP, addressesOf("portless", 6)]);
      assert(await isWaiting());
      scene.skewMs += 60_000;
      scene.part.readAgain();
      await scene.part.finder.look({ desired: scene.desired });
      assert.deepEqual(await scene.part.plan(), []);
      await scene.until("the end of the wait", async () => !await isWaiting());
      await scene.restart();
      assert(await isWaiting());
      scene.part.close();
      assert(!await isWaiting());
      await scene.restart();
    },
  );

  await step("the kernel ends the wait of an agent that was killed", async () => {
    await scene.attach([SHOP, addressesOf("interrupted", 7)]);
    assert.deepEqual(await scene.passing(SWARM, claims(SWARM, SHOP)), []);
    scene.skewMs += 29_500;
    await scene.attach([SHOP, addressesOf("interrupted", 7)]);
    // No round follows, and Docker gives the address to another container.
    await waitFor(
      "the end of the wait",
      async () => !(await scene.sh("nft list set bridge agent_docker waiting")).includes("expires"),
    );
    assert.deepEqual(await scene.passing(SWARM, claims(SWARM, SHOP)), everyClaim);
  });

  await step("a flush cuts nothing off, and is repaired", async () => {
    await scene.sh("nft flush ruleset");
    assert.deepEqual(await scene.passing(VPN, claims(VPN, SHOP)), everyClaim);
    await scene.lists(/veth-vpn/);
    assert.deepEqual(await scene.passing(VPN, claims(VPN, SHOP)), []);
  });

  await step("without br_netfilter, the table keeps the ports apart", async () => {
    const crossing = (from: Addresses, to: Addresses) =>
      arrivals(
        { host, netns: to.name, device: "eth1" },
        {
          direct: frame(
            scene.partyOf(from),
            "eth1",
            ether(from.mac, to.mac) + ipv4(from.ip, to.ip),
          ),
        },
        frame(host, BRIDGE, ether(GATEWAY.mac, to.mac) + ipv4(GATEWAY.ip, to.ip)),
      );
    settings = [];
    await scene.restart();
    assert(scene.part.isolatesPorts);
    await scene.lists(/chain between_ports/);
    for (const [from, to] of [[VPN, SHOP], [SWARM, SHOP], [SHOP, SWARM]]) {
      assert.deepEqual(await crossing(from, to), []);
    }
    settings = [[BRIDGE_NETFILTER, "0"]];
    await scene.until("the module to be noticed", () => !scene.part.isolatesPorts);
    assert.deepEqual(await crossing(VPN, SHOP), ["direct"]);
  });

  await step("a kernel that refuses the table is a fault, and nobody is verified", async () => {
    const { openNftTransport } = machine;
    machine.openNftTransport = () => assert.fail("no nf_tables");
    await scene.sh("nft flush ruleset");
    scene.listed.add(SHOP);
    await scene.restart();
    await scene.until("dockerd's answer", () => scene.part.addressesAt("veth-shop"));
    await scene.round();
    assert.deepEqual(scene.part.faults().map(({ code }) => code), ["docker-senders-unchecked"]);
    assert.deepEqual(scene.part.verified, []);
    machine.openNftTransport = openNftTransport;
    scene.part.readAgain();
    await verified(1);
    assert.deepEqual(scene.part.faults(), []);
  });

  await step("a host that leaves deletes the table, and cuts nothing off", async () => {
    await scene.attach([], "");
    assert.equal(await scene.sh("nft list ruleset"), "");
    assert.deepEqual(await scene.passing(SHOP, claims(SHOP, FREE)), everyClaim);
  });
});
