// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import {
  assertCarriesLarge,
  dropIcmpErrors,
  echo,
  echoAt,
  hold,
  serve,
} from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { greeter } from "../../lab/greeter.ts";
import { FAR, withWorldCluster, type World } from "../../lab/sites/world.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { EchoClient } from "../../lab/traffic/echo_client.ts";
import { MARKER } from "../../lab/traffic/frames.ts";

/** cloud1, office1 and home1 have the same address. The office and the home reach each other only by the relay. */
const LAYOUT = {
  cloud: { nat: "one-to-one" },
  office: { nat: "masquerade", hosts: 2 },
  home: { nat: "random" },
} as const;

/** For each network: the port that its workloads share, and those that lead to the echo of one of them. */
const PORTS = {
  shop: { shared: 8080, home1: 7000, office2: 7001 },
  vault: { shared: 8443, home1: 7100, office2: 7101 },
} as const;
const NETWORKS = ["shop", "vault"] as const;

/** A host on no network, and a client in its site that is not a member. */
interface Entry {
  readonly host: ClusterHost;
  readonly client: ClusterHost;
}

interface Scene {
  readonly world: World;
  readonly cloud: Entry;
  readonly office: Entry;
  readonly workloads: readonly Workload[];
}

Deno.test(
  "ports of every host in three sites",
  { sanitizeOps: true, sanitizeResources: true },
  (t) =>
    withWorldCluster(LAYOUT, async (world) => {
      const scene: Scene = {
        world,
        cloud: await entryOf(world, "cloud"),
        office: await entryOf(world, "office"),
        workloads: await addWorkloads(world),
      };
      const steps: readonly [string, (scene: Scene) => Promise<void>][] = [
        ["each host leads to the workloads of all sites, with the client's address", leadsToAll],
        ["TCP of full size and large UDP pass in ESP, direct and relayed", carriesLarge],
        ["no packet is lost while agents restart", survivesRestart],
        ["nothing passes without keys or without the far side, and that is repaired", failsClosed],
        [
          "a host that changes its site is reached by the right way, and no encrypted port shows",
          movesSite,
        ],
        ["nothing is left after the last port", ends],
      ];
      for (const [name, test] of steps) if (!await t.step(name, () => test(scene))) break;
    }),
);

async function entryOf(world: World, name: string): Promise<Entry> {
  const client = await world.site(name).addHost();
  await dropIcmpErrors(client);
  return { host: world.site(name).host(1), client };
}

async function addWorkloads(world: World): Promise<readonly Workload[]> {
  const workloads: Workload[] = [];
  for (const network of NETWORKS) {
    await world.manager.createNetwork(network, { encrypted: network === "vault" });
    for (const host of ["home1", "office2"] as const) {
      const ports = PORTS[network];
      const workload = await world.host(host).addWorkload(`${network}-${host}`, [network], {
        aliases: ["web"],
        publish: [{ mode: "ingress", hostPort: ports.shared, port: 80 }, ...echoAt(ports[host])],
      });
      await Promise.all([serve(workload), echo(workload)]);
      workloads.push(workload);
    }
  }
  return workloads;
}

function clientOf({ host, client }: Entry, port: number): EchoClient {
  return new EchoClient(client.lab.netns, host.address, port);
}

async function leadsToAll({ world, cloud, office }: Scene): Promise<void> {
  assert.equal(world.host("home1").address, office.host.address);
  assert.equal(world.host("office2").address, cloud.client.address);
  await using wire = await world.watch();
  const entries = [cloud, office, { ...office, host: world.host("office2") }];
  for (const { host, client } of entries) {
    for (const network of NETWORKS) {
      const both = ["home1", "office2"].map((one) => `${network}-${one} sees ${client.address}`);
      await waitFor(`both workloads of ${network} by ${host.name}`, async () => {
        const said = await client.lab.exec(
          ...greeter("survey", "tcp", host.address, PORTS[network].shared),
        );
        assert.deepEqual(said.trim().split("\n"), both);
        return true;
      });
    }
    assert.deepEqual(await host.plan(), []);
  }
  await wire.assertSealed({ atLeast: 100 });
}

async function carriesLarge({ world, cloud, office }: Scene): Promise<void> {
  for (const [entry, way] of [[cloud, "direct"], [office, "by cloud"]] as const) {
    await using wire = await world.watch();
    for (const network of NETWORKS) {
      using client = clientOf(entry, PORTS[network].home1);
      assert.ok(client.ask());
    }
    await assertCarriesLarge(entry.client, entry.host.address, PORTS.shop.home1);
    await wire.assertSealed({ atLeast: 1000 });
    const packets = await wire.packets();
    assert.deepEqual(await world.waysIn(packets, entry.host, world.host("home1")), [way]);
    const sizes = packets.filter(({ kind }) => kind !== "tcp").map(({ bytes }) => bytes);
    assert.equal(
      sizes.reduce((most, bytes) => Math.max(most, bytes)),
      1398,
      "the setting site-mtu, less the padding of ESP",
    );
    assert.deepEqual(packets.filter(({ kind }) => kind === "fragment"), []);
  }
  await assertCarriesLarge(office.client, office.host.address, PORTS.vault.home1);
}

async function survivesRestart({ world, cloud }: Scene): Promise<void> {
  using client = clientOf(cloud, PORTS.vault.home1);
  const finish = await hold(cloud.client, cloud.host.address, PORTS.shop.home1);
  const stop = client.keepAsking();
  try {
    for (const host of [world.host("home1"), cloud.host]) {
      await host.killAgent();
      assert.ok(client.ask());
      await host.restartAgent();
    }
  } finally {
    stop();
  }
  assert.equal(stop().lost, 0);
  await finish();
}

const DAMAGES = [
  `ip -n ${FAR} xfrm state flush`,
  `ip -n ${FAR} xfrm policy flush`,
  `ip netns delete ${FAR}`,
];

async function failsClosed({ world, office }: Scene): Promise<void> {
  await using wire = await world.watch();
  // The address of home1 is that of the entry here, so nothing for it may show in the office, either.
  const filter = `ip and not host ${office.client.address}`;
  const inOffice = await Capture.start({ host: office.host.lab, device: "eth0", filter });
  using plain = clientOf(office, PORTS.shop.home1);
  using sealed = clientOf(office, PORTS.vault.home1);
  for (const damage of DAMAGES) {
    await office.host.killAgent();
    await office.host.sh(damage);
    // The kernel ends a namespace some time after its name has gone.
    await waitFor(
      `the effect of: ${damage}`,
      () => plain.countAnswers() + sealed.countAnswers() === 0,
    );
    await office.host.restartAgent();
    for (const client of [plain, sealed]) await client.getsThrough();
  }
  await office.host.sh(`ip netns delete ${FAR}`);
  await waitFor("a new far side", () => office.host.sh(`ip -n ${FAR} link show carrier0`));
  for (const client of [plain, sealed]) await client.getsThrough();
  await inOffice.end();
  assert.ok(!await inOffice.contains(MARKER));
  await wire.assertSealed({ atLeast: 6 });
}

async function movesSite({ world, office }: Scene): Promise<void> {
  const moving = world.host("office2");
  using plain = clientOf(office, PORTS.shop.office2);
  using sealed = clientOf(office, PORTS.vault.office2);
  const filter = `ip and not host ${office.client.address}`;
  const watch = () => Capture.start({ host: office.host.lab, device: "eth0", filter });
  const finish = await hold(office.client, office.host.address, PORTS.vault.office2);
  for (
    const [flag, site, device] of [["--new-site", "annex", "agent_sites"], [
      "--site",
      "office",
      "agent_sealed",
    ]]
  ) {
    const during = await watch();
    await world.manager.must("node", "update", moving.name, `${flag}=${site}`);
    await waitFor(`${moving.name} in ${site}`, async () => {
      sealed.ask(0);
      const routes = await office.host.sh("ip -n agent_gateway route show table all");
      const peers = routes.split("\n").filter((line) =>
        line.includes(`dev ${device} table`) && line.includes("via")
      );
      return peers.length === (site === "annex" ? 2 : 1);
    });
    await sealed.getsThrough();
    await during.end();
    assert.ok(!await during.contains(MARKER), `the encrypted port, on the way to ${site}`);
    const after = await watch();
    await plain.getsThrough();
    await office.host.sh(`ping -c 1 ${moving.address}`);
    await after.sees(/echo reply/);
    await after.end();
    assert.equal(await after.contains(MARKER), site === "office", `the plain port, in ${site}`);
  }
  await finish();
}

async function ends({ world, cloud, office, workloads }: Scene): Promise<void> {
  for (const workload of workloads) await workload.leave();
  for (const host of [cloud.host, office.host, world.host("home1")]) {
    await waitFor(`the gateway of ${host.name} to go`, async () => {
      const left = await host.sh(
        `ip netns | grep agent; ip xfrm policy; ip netns exec ${FAR} ss -Hunl`,
      );
      assert.equal(left.replace(/ \(id: \d+\)/g, "").trim(), FAR);
      return true;
    });
  }
}
