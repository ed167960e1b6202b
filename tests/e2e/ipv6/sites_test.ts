// needs: root netns vxlan esp nft by-name
import assert from "node:assert/strict";
import type { NodeView } from "../../../src/protocol/schema/mod.ts";
import { echo, echoAt } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import type { Wire } from "../../lab/sites/wire.ts";
import { FAR, withWorldCluster, type World } from "../../lab/sites/world.ts";
import { EchoClient } from "../../lab/traffic/echo_client.ts";
import { NETWORKS, populate, talk, type Tenants } from "../anywhere/scene.ts";

/** Only the cloud has both families. The other three let in only answers. */
const LAYOUT = {
  cloud: { nat: "one-to-one", ipv6: "also" },
  home: { nat: "masquerade" },
  office: { nat: "masquerade", ipv6: "only" },
  shop: { nat: "masquerade", ipv6: "only" },
} as const;

interface Scene extends Readonly<Record<"home" | "office" | "shop", Tenants>> {
  readonly world: World;
  readonly wire: Wire;
}

Deno.test("sites with only IPv6 and a site with only IPv4", (t) =>
  withWorldCluster(LAYOUT, async (world) => {
    await using wire = await world.watch();
    const [home, office, shop] = await populate(world, "home1", "office1", "shop1");
    const steps: readonly [string, (scene: Scene) => Promise<void>][] = [
      ["two of IPv6 talk directly, and with IPv4 by the relay", findsPaths],
      ["packets of full size fit the setting site-mtu", fitsMtu],
      ["a cut pair takes the relay over IPv6, and comes back", takesRelay],
      ["a port of a host with only IPv4 leads to one with only IPv6", leadsIngress],
      ["workloads with IPv6 exchange packets of 1280 bytes over both families", carriesIpv6],
      ["packets pass without agents, and damage is repaired", repairs],
      ["a host with a new IPv6 address is found", followsAddress],
      ["nothing but ESP was in the carrier", () => wire.assertSealed({ atLeast: 100 })],
    ];
    for (const [name, test] of steps) {
      if (!await t.step(name, () => test({ world, wire, home, office, shop }))) {
        throw new Error(name);
      }
    }
  }));

async function findsPaths({ world, wire, home, office, shop }: Scene): Promise<void> {
  const nodes = await world.manager.list<NodeView>("nodes");
  assert.equal(new Set(nodes.map(({ site }) => site)).size, 4);
  assert.equal(await office.plain.host.sh("ip -4 -o address show dev eth0"), "");
  for (const network of NETWORKS) {
    await world.takesWay(office[network], shop[network], "direct", wire);
    await world.takesWay(office[network], home[network], "by cloud", wire);
  }
}

async function fitsMtu({ wire, home, office, shop }: Scene): Promise<void> {
  assert.match(await home.plain.sh("ip link show eth0"), / mtu 1308 /);
  const mark = await wire.mark();
  for (const { plain } of [home, shop]) {
    for (const bytes of [1244, 1308]) {
      await waitFor(
        `a ping of ${bytes} bytes`,
        () => plain.sh(`ping -c 1 -W 2 -M do -s ${bytes - 28} ${office.plain.ip}`),
      );
    }
  }
  const packets = (await wire.packets(mark)).filter(({ kind }) => kind !== "tcp");
  assert.equal(
    Math.max(...packets.map(({ bytes }) => bytes)),
    1398,
    "1400, less the padding of ESP",
  );
  assert.deepEqual(packets.filter(({ kind }) => kind === "fragment" || kind === "other"), []);
}

async function takesRelay({ world, wire, office, shop }: Scene): Promise<void> {
  const mend = await world.internet.cutIpv6(world.site("office"), world.site("shop"));
  await world.takesWay(office.vault, shop.vault, "by cloud", wire);
  await mend();
  await world.takesWay(office.vault, shop.vault, "direct", wire);
}

async function leadsIngress({ world }: Scene): Promise<void> {
  await echo(await world.host("office1").addWorkload("web", ["plain"], { publish: echoAt(7000) }));
  using client = new EchoClient(world.site("home").router.netns, world.host("home1").address, 7000);
  await waitFor("an echo", () => client.ask());
}

async function carriesIpv6({ world }: Scene): Promise<void> {
  await world.manager.createNetwork("dual", { ipv6: true, internal: true });
  const one = await world.host("home1").addWorkload("dual", ["dual"]);
  const other = await world.host("office1").addWorkload("dual", ["dual"]);
  const ip6 = other.attachment.interfaces[0]?.ip6;
  await waitFor("a full ping", () => one.sh(`ping -6 -c 1 -W 2 -M do -s ${1280 - 48} ${ip6}`));
}

const DAMAGES = [
  "route flush dev carrier6",
  "neigh flush dev carrier6 nud all",
  "link delete carrier6",
];

async function repairs({ world, home, office }: Scene): Promise<void> {
  const host = world.host("office1");
  await host.killAgent();
  await talk(office, home);
  await host.restartAgent();
  for (const damage of DAMAGES) {
    await host.sh(`ip -n ${FAR} ${damage}`);
    await talk(office, home);
  }
  await waitFor("nothing to be left to do", async () => (await host.plan()).length === 0);
}

async function followsAddress({ world, wire, home, office, shop }: Scene): Promise<void> {
  const [host, address] = [world.host("shop1"), world.site("shop").ipv6At(0x99)];
  await host.sh(
    `ip address add ${address}/64 dev eth0 nodad && ip address delete ${host.address}/64 dev eth0`,
  );
  await talk(shop, home);
  await world.takesWay(office.vault, shop.vault, "direct", wire);
  await waitFor(
    "the cluster to know the address",
    async () =>
      (await world.manager.list<NodeView>("nodes")).some(({ vtepAddress }) =>
        vtepAddress === address
      ),
  );
}
