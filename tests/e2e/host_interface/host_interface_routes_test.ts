// needs: root vxlan nft
/**
 * Prefixes behind endpoints of the network `shop`:
 *
 * ```
 * near ─ host1 ═ host2 ─ lan0 ─ printer     LAN, behind host2's own interface
 *                  ├─ vpn                   REMOTE, behind this workload
 *                  ├─ till                  on shop, with a published port
 *                  └─ teller                on bank, with a published port
 * ```
 */
import assert from "node:assert/strict";
import { ClusterHost, type Workload } from "../../lab/cluster/cluster.ts";
import { serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { TestLab } from "../../lab/hosts.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { greeting, type Place, type Scene as BaseScene, sendMarker, withScene } from "./scene.ts";

const SUBNET = "10.64.0.0/24";
const LAN = "192.168.7.0/24";
const ROUTER = "192.168.7.1";
const PRINTER = "192.168.7.50";
const REMOTE = "172.30.0.0/23";
const IN_REMOTE = "172.30.1.9";
/** Nobody routes it. */
const FOREIGN = "172.31.0.9";

const routeIn = async (place: Place, prefix: string) =>
  (await place.sh(`ip route show ${prefix}`)).trim();
const pings = (from: Place, words: string) =>
  waitFor(`ping ${words}`, () => from.sh(`ping -c 1 -W 1 ${words}`));
const hasRoute = (place: Place, prefix: string, via: string) =>
  waitFor(
    `a route to ${prefix} via ${via}`,
    async () => (await routeIn(place, prefix)).includes(`via ${via} `),
  );

async function addPrinter(lab: TestLab, router: ClusterHost): Promise<ClusterHost> {
  await lab.underlay.exec(
    "sh",
    "-ec",
    `ip link add lan up type bridge forward_delay 0
    ip link add lan-router master lan up type veth peer name lan0 netns ${router.lab.netns}`,
  );
  await router.sh(`ip address add ${ROUTER}/24 dev lan0 && ip link set lan0 up`);
  return new ClusterHost(
    await lab.addHost("printer", { address: `${PRINTER}/24`, bridge: "lan", routes: [] }),
  );
}

/** A workload called `vpn` that has the addresses of {@linkcode REMOTE}, as if they came out of its tunnel. */
async function addVpn(host: ClusterHost, netns: string, ip: string): Promise<Workload> {
  const vpn = await host.addWorkload(netns, ["shop"], { name: "vpn", ip });
  await vpn.sh(
    `ip link set lo up && ip address add ${IN_REMOTE}/23 dev lo && ip address add ${FOREIGN} dev lo`,
  );
  return vpn;
}

async function setUp(base: BaseScene) {
  const { lab, one, two } = base;
  const printer = await addPrinter(lab, two);
  await one.createNetwork("bank");
  const till = await two.addWorkload("till", ["shop"], { publish: [{ hostPort: 8080, port: 80 }] });
  const teller = await two.addWorkload("teller", ["bank"], {
    publish: [{ hostPort: 8081, port: 80 }],
  });
  await Promise.all([till, teller, printer].map((one) => serve(one)));
  await one.must("host", "attach", "shop", "--ip", "10.64.0.101");
  await two.must("host", "attach", "shop", "--ip", "10.64.0.102");
  const vpn = await addVpn(two, "vpn", "10.64.0.50");
  return { ...base, printer, till, teller, vpn };
}

type Scene = Awaited<ReturnType<typeof setUp>>;

/** Asserts that nothing of what `action` sends arrives in `near` from this address. `then` sends a packet that does. */
async function assertDropped(
  { near }: Scene,
  source: string,
  action: () => Promise<unknown>,
  then: Place,
) {
  const capture = await Capture.start({ host: near.host.lab, netns: near.name, device: "eth0" });
  await action();
  await pings(then, `-s 333 ${near.ip}`);
  await capture.sees(/echo request.*length 341/);
  assert.deepEqual(await capture.stop(`src ${source}`), []);
}

/** The neighbour is known, so the packet itself meets the port's filter, and not only its ARP request. */
const forge = (from: Place, source: string, to: Workload) => async () => {
  await pings(from, to.ip);
  await from.sh(`ping -c 1 -W 0.1 -I ${source} ${to.ip} || true`);
};

const STEPS: Record<string, (scene: Scene) => Promise<void>> = {
  async "a worker cannot add a route, and its workloads cannot send from a prefix"(scene) {
    const { one, two, vpn, near } = scene;
    const { status, stderr } = await two.agent("route", "add", "shop", REMOTE, "--via", "vpn");
    assert.notEqual(status, 0);
    assert.match(stderr, /manager/);
    assert.doesNotMatch(await one.must("route", "ls"), /172\.30/);
    await assertDropped(scene, IN_REMOTE, forge(vpn, IN_REMOTE, near), vpn);
  },

  async "a workload reaches a machine in the LAN of a different host, which needs no route"(scene) {
    const { one, near, till } = scene;
    await one.must("route", "add", "shop", LAN, "--via", "host2");
    for (const place of [near, till, one]) await pings(place, PRINTER);
    assert.equal(await greeting(near, PRINTER), `printer sees ${ROUTER}`);
  },

  async "the machine reaches the workload, with its own address"({ printer, near }) {
    await printer.sh(`ip route add ${SUBNET} via ${ROUTER}`);
    assert.equal(await greeting(printer, near.ip), `near sees ${PRINTER}`);
  },

  async "packets of full size pass, and the machine learns the network's MTU"({ printer, near }) {
    const mtu = Number(await near.sh("cat /sys/class/net/eth0/mtu"));
    await near.sh(`ping -c 1 -W 5 -M do -s ${mtu - 28} ${PRINTER}`);
    assert.match(
      await printer.sh(`ping -c 1 -W 5 -M do -s 1472 ${near.ip} || true`),
      new RegExp(`mtu = ${mtu}`),
    );
    await printer.sh(`ping -c 1 -W 5 -s 4000 ${near.ip}`);
  },

  async "the LAN still gets answers of published ports, and other networks still reach it"(scene) {
    const { printer, teller, two } = scene;
    assert.equal(await greeting(printer, ROUTER, 8080), "till sees 169.254.1.1");
    assert.equal(await greeting(printer, ROUTER, 8081), `teller sees ${PRINTER}`);
    assert.equal(await greeting(teller, PRINTER), `printer sees ${ROUTER}`);
    await two.sh(`ping -c 1 -W 5 ${PRINTER}`);
  },

  async "with --keep-source, the machine sees the workload's address"({ one, printer, near }) {
    await one.must("route", "rm", "shop", LAN);
    await waitFor("the route to go", async () => await routeIn(near, LAN) === "");
    await one.must("route", "add", "shop", LAN, "--via", "host2", "--keep-source");
    await pings(near, PRINTER);
    assert.equal(await greeting(near, PRINTER), `printer sees ${near.ip}`);
    assert.equal(await greeting(printer, near.ip), `near sees ${PRINTER}`);
  },

  async "a workload becomes a router, and loses no packet of its own meanwhile"(
    { one, vpn, near },
  ) {
    const pinger = await Pinger.start(vpn, near.ip);
    await one.must("route", "add", "shop", REMOTE, "--via", "vpn");
    await pings(near, IN_REMOTE);
    assert.deepEqual((await pinger.stop()).lost, []);
    await vpn.sh(`ip neighbour flush dev eth0 && ping -c 1 -W 5 -I ${IN_REMOTE} ${near.ip}`);
    await pings(one, IN_REMOTE);
    assert.equal(await routeIn(vpn, REMOTE), "");
  },

  async "no router sends from outside its prefixes, and nobody else from inside"(scene) {
    const { printer, till, vpn, near } = scene;
    await assertDropped(scene, FOREIGN, forge(vpn, FOREIGN, near), vpn);
    await printer.sh(`ip address add ${FOREIGN} dev lo`);
    await assertDropped(
      scene,
      FOREIGN,
      () => printer.sh(`ping -c 1 -W 0.1 -I ${FOREIGN} ${near.ip} || true`),
      printer,
    );
    await till.sh(`ip link set lo up && ip address add ${IN_REMOTE} dev lo`);
    await assertDropped(scene, IN_REMOTE, forge(till, IN_REMOTE, near), till);
    await till.sh(`ip address delete ${IN_REMOTE}/32 dev lo`);
  },

  async "a different host does not get the prefix with the router's name"(scene) {
    const { one, till, vpn, near } = scene;
    await vpn.detach();
    await waitFor("the route to go", async () => await routeIn(near, REMOTE) === "");
    const impostor = await addVpn(one, "impostor", "10.64.0.66");
    await assertDropped(scene, IN_REMOTE, forge(impostor, IN_REMOTE, near), impostor);
    for (const workload of [near, till]) {
      assert.match(
        (await workload.tries(`ping -c 1 -W 5 ${IN_REMOTE}`)).stdout,
        /From 169\.254.*Packet filtered/,
      );
    }
    await impostor.detach();
  },

  async "the route leads to a router that is made again, with a new address"({ two, near }) {
    const vpn = await addVpn(two, "again", "10.64.0.51");
    await hasRoute(near, REMOTE, vpn.ip);
    await pings(near, IN_REMOTE);
  },

  async "a new workload has the routes at once, also on an internal network"({ one, two }) {
    await one.createNetwork("vault", { internal: true });
    const gate = await two.addWorkload("gate", ["vault"], { name: "gate" });
    await gate.sh("ip link set lo up && ip address add 172.29.0.1/32 dev lo");
    await one.must("route", "add", "vault", "172.29.0.1/32", "--via", "gate");
    const safe = await one.addWorkload("safe", ["vault"]);
    assert.match(await routeIn(safe, "172.29.0.1"), new RegExp(`via ${gate.ip} `));
    await pings(safe, "172.29.0.1");
    assert.doesNotMatch(await safe.sh("ip route"), /default|192\.168/);
  },

  async "a lost route comes back, and a workload's own routes stay"({ one, near }) {
    const own = [`${REMOTE} via 10.64.0.77 dev eth0`, "203.0.113.0/24 via 10.64.0.51 dev eth0"];
    for (const route of own) await near.sh(`ip route add ${route}`);
    for (
      const loss of [
        `ip route delete ${LAN}`,
        `ip route change ${LAN} via 10.64.0.77 metric 4278095`,
      ]
    ) {
      await near.sh(loss);
      await hasRoute(near, LAN, "10.64.0.102");
    }
    await one.must("route", "rm", "shop", REMOTE);
    await waitFor(
      "only the workload's own route",
      async () => await routeIn(near, REMOTE) === own[0],
    );
    assert.equal(await routeIn(near, "203.0.113.0/24"), own[1]);
    await near.sh(`ip route delete ${REMOTE}`);
    await one.must("route", "add", "shop", REMOTE, "--via", "vpn");
    await pings(near, IN_REMOTE);
  },

  async "routes outlast a killed agent, which then has nothing to do and to report"(
    { one, two, near },
  ) {
    const pinger = await Pinger.start(near, PRINTER);
    await two.killAgent();
    await two.restartAgent();
    assert.deepEqual((await pinger.stop()).lost, []);
    for (const host of [one, two]) {
      assert.deepEqual(await host.plan(), []);
      assert.doesNotMatch((await host.agent("doctor")).stdout, /overlap|lacks/);
    }
  },

  async "a stranger with a route via a host reaches no prefix"(scene) {
    const { one, two, outside, printer } = scene;
    const capture = await Capture.start({
      host: printer.lab,
      device: "eth0",
      filter: "icmp or udp",
    });
    for (const host of [one, two]) {
      await outside.sh(`ip route replace default via ${host.address}`);
      await pings(outside, host.address);
      await sendMarker(outside, PRINTER);
    }
    await pings(two, PRINTER);
    await capture.sees(/echo request/);
    assert.deepEqual(await capture.stop("udp"), []);
  },

  async "nothing leaves bare when routes and links are lost, and no agent repairs them"(scene) {
    const { one, two, printer, till, near } = scene;
    const lan = await Capture.start({ host: printer.lab, device: "eth0", filter: "icmp or udp" });
    for (const host of [one, two]) await host.sh(`kill -STOP ${host.agentPid()}`);
    try {
      for (const workload of [near, till]) {
        await workload.sh(`ip route delete ${LAN} && ip route delete ${REMOTE}`);
      }
      for (
        const loss of [
          "true",
          `ip route delete ${LAN} dev ag-shop && ip route delete ${REMOTE} dev ag-shop`,
          "ip link set ag-shop down",
          "ip route flush type unreachable",
        ]
      ) {
        await one.sh(loss);
        for (const ip of [PRINTER, IN_REMOTE]) {
          await Promise.all(
            [near, till, ...(loss === "true" ? [] : [one])].map((place) => sendMarker(place, ip)),
          );
        }
      }
      await pings(two, PRINTER);
      await lan.sees(/echo request/);
      assert.deepEqual(await lan.stop("udp"), []);
    } finally {
      for (const host of [one, two]) await host.sh(`kill -CONT ${host.agentPid()}`);
    }
    for (const place of [one, near, till]) await pings(place, IN_REMOTE);
  },
};

Deno.test("prefixes behind endpoints", (test) =>
  withScene({}, async (base) => {
    const scene = await setUp(base);
    const closed = [SUBNET, LAN, REMOTE].map((prefix) => `net ${prefix}`).join(" or ");
    const filter = `icmp or ((${closed}) and not src ${base.outside.address})`;
    const wire = await Capture.start({ host: base.lab.underlay, device: "underlay", filter });
    for (const [name, step] of Object.entries(STEPS)) {
      if (!await test.step(name, () => step(scene))) throw new Error(`Failed: ${name}`);
    }
    await test.step("the wire between the hosts has carried no address of these prefixes", async () => {
      await scene.one.sh(`ping -c 1 -W 5 -s 333 ${scene.two.address}`);
      await wire.sees(/echo reply.*length 341/);
      assert.deepEqual(await wire.stop(`(${closed}) and not src ${base.outside.address}`), []);
    });
  }));
