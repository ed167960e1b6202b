// needs: root vxlan esp nft rules wireguard by-name
// uses: 9322af8d
/** Two laptops behind a café's NAT, and two shops with the café's LAN. The box of `south` runs 0.6.0. */
import assert from "node:assert/strict";
import { ClusterHost, RUN_DIR, STATE_DIR } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Laptop, onLan, WG } from "../../lab/sites/laptop.ts";
import { MANAGER_NAME, withWorld } from "../../lab/sites/world.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { arriving, digits, ipv4 } from "../../lab/traffic/false_frames.ts";
import { MARKER } from "../../lab/traffic/frames.ts";
import { serveEcho, Stream } from "../../lab/traffic/stream.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import { releasedProgram } from "../../upgrade/rolling.ts";
import { enrol, inSteps, prints, reaches, resolves, run, tunnelsOn } from "./scene.ts";

const layout = {
  cloud: { nat: "one-to-one", lan: "172.31.0" },
  north: { nat: "masquerade" },
  south: { nat: "masquerade" },
  cafe: { nat: "random", hosts: 0 },
};
const TILL = "192.168.1.20";
const BOTH = [{ protocol: "tcp" }, { protocol: "udp" }];

async function openShop(world, name, stem, program) {
  const [cloud, site] = [world.manager, world.site(name)];
  const box = site.host();
  const onBox = (line) => program ? box.lab.exec(program, ...line.split(" ")) : run(box, line);
  const grants = `--site ${name} --spoke --label role=shop`;
  const { token } = JSON.parse(await run(cloud, `token create ${grants} --json`));
  await onBox(`join ${MANAGER_NAME} --token ${token}`);
  await onBox("host attach pos --name box --open 22");
  const [, boxIp] = /inet ([\d.]+)/.exec(await box.sh("ip -4 address show ag-pos"));
  await run(cloud, `route add pos ${stem}.0/24 --via ${box.name} --to 192.168.1.0/24`);
  const lan = onLan(site, TILL, [`10.0.0.0/8 via ${box.address}`]);
  const till = new ClusterHost(await world.lab.addHost(`${name}-till`, lan));
  return { name, box, boxIp, till, tillIp: `${stem}.20` };
}

async function setUp(world) {
  const cloud = world.manager;
  await world.found();
  await run(
    cloud,
    "network create pos --encrypted --internal --subnet 10.80.0.0/16 --allow-node cloud1 --allow-label role=shop",
  );
  const shops = [
    await openShop(world, "north", "10.200.7"),
    await openShop(world, "south", "10.200.8", await releasedProgram("9322af8d")),
  ];
  const api = await cloud.addWorkload("api", ["pos"], {
    name: "api",
    aliases: ["bank.example.com", "pool"],
  });
  const stock = await shops[0].box.addWorkload("stock", ["pos"], { name: "stock" });
  await run(
    cloud,
    `device enable pos --node cloud1 --public ${MANAGER_NAME} --cover 10.200.0.0/16`,
  );
  const alice = await Laptop.start(world.lab, "alice", onLan(world.site("cafe"), "192.168.1.10"));
  const bob = await Laptop.start(world.lab, "bob", onLan(world.site("cafe"), "192.168.1.11"));
  await enrol(cloud, alice, "--group support");
  await enrol(cloud, bob, "--group sales");
  // Wide files, so that only the cluster can be what stops a packet.
  for (const one of [alice, bob]) {
    await one.connect(
      one.file.replace(/^AllowedIPs = .*/m, "AllowedIPs = 10.0.0.0/8, 172.31.0.0/24"),
    );
  }
  return { world, cloud, shops, api, stock, alice, bob };
}

const toShops = (talks, from, shops) =>
  shops.flatMap(({ box, boxIp, till, tillIp }) => [
    talks.open(from, box.lab, boxIp, 22),
    talks.open(from, till.lab, tillIp, 80, { server: { ip: TILL, port: 80 } }),
  ]);

/** Each sender tries a port of alice. The device host must see every attempt, and alice none. */
async function assertUnreachable({ cloud, shops, api, stock, alice, bob }) {
  const [netns] = await tunnelsOn(cloud);
  const before = await Capture.start({ host: cloud.lab, netns, device: "any", filter: "port 99" });
  const after = await Capture.start({ host: alice.lab, device: "pos", direction: "in" });
  const senders = [
    ...[api, stock, bob].map((one) => [one, one.ip]),
    ...shops.flatMap((one) => [[one.box.lab, one.boxIp], [one.till.lab, one.tillIp]]),
  ];
  using talks = new Talks();
  await talks.expect({
    stop: senders.flatMap(([from]) =>
      BOTH.map((how) => talks.open(from, alice, alice.ip, 99, how))
    ),
  });
  for (const [, ip] of senders) await before.sees(new RegExp(` ${ip}\\.\\d+ > ${alice.ip}\\.99`));
  await reaches(alice, api.ip);
  await after.sees(/echo reply/);
  await before.end();
  assert.deepEqual(await after.stop("port 99"), []);
}

const steps = {
  async "a device reaches workloads, services, boxes and mapped LANs"(
    { cloud, shops, api, alice },
  ) {
    for (const { tillIp } of shops) await reaches(alice, tillIp);
    await serveEcho(api);
    const service = JSON.parse(await run(cloud, "service add pos pool --port 7 --json"));
    await (await Stream.start(alice, service.ip)).stop();
    using talks = new Talks();
    await talks.expect({ pass: toShops(talks, alice, shops) });
  },

  async "nothing that a device sends to a shop is readable on the internet"(
    { world, stock, alice },
  ) {
    await serveEcho(stock);
    const wire = await Capture.start({ host: world.site("cloud").router, device: "eth0" });
    await (await Stream.start(alice, stock.ip)).stop();
    assert((await wire.stop("udp port 51820 and greater 1300")).length > 0);
    assert(!await wire.contains(MARKER));
  },

  async "cluster names and public names resolve, also on an internal network"(
    { world, shops, alice },
  ) {
    assert.match(await alice.sh("cat /etc/resolv.conf"), /^nameserver 10\.80\.0\.1$/m);
    for (const { name, boxIp } of shops) {
      await resolves(alice, `box.${name}.pos.agent.internal`, boxIp);
    }
    await world.internet.setName("bank.example.com", "192.0.2.99");
    await resolves(alice, "bank.example.com", "192.0.2.99");
  },

  "no workload, box, till or other device reaches a device": assertUnreachable,

  async "a flushed table comes back"(scene) {
    const { cloud, alice, api } = scene;
    const nft = `ip netns exec ${await tunnelsOn(cloud)} nft`;
    await cloud.sh(`${nft} flush ruleset`);
    // Well before the next audit.
    await waitFor("the table", () => cloud.sh(`${nft} list ruleset | grep ${alice.ip}`), 10_000);
    await reaches(alice, api.ip);
    await assertUnreachable(scene);
  },

  async "without an agent, a flushed table opens nothing"({ cloud, alice, bob, api }) {
    await cloud.killAgent();
    await cloud.sh(`ip netns exec ${await tunnelsOn(cloud)} nft flush ruleset`);
    const capture = await Capture.start({ host: alice.lab, device: "pos", direction: "in" });
    using talks = new Talks();
    const pairs = [[api, alice], [bob, alice], [alice, api]];
    await talks.expect({
      stop: pairs.map(([from, to]) => talks.open(from, to, to.ip, 99, { protocol: "udp" })),
    });
    await cloud.restartAgent();
    await reaches(alice, api.ip);
    await capture.sees(/echo reply/);
    assert.deepEqual(await capture.stop("port 99"), []);
  },

  async "neither a device nor a spoke can send as another device"({ api, stock, alice, bob }) {
    const capture = await Capture.start({ host: api.host.lab, netns: "api", device: "eth0" });
    const said = await bob.sh(`ip address add ${alice.ip}/32 dev pos
      ping -n -c 1 -W 1 -I ${alice.ip} ${api.ip}; ip address delete ${alice.ip}/32 dev pos`);
    assert.match(said, /1 packets transmitted/);
    await reaches(bob, api.ip);
    await capture.sees(new RegExp(`${bob.ip} > `));
    assert.deepEqual(await capture.stop(`icmp and src ${alice.ip}`), []);

    const frame = (source) => digits(api.mac) + digits(stock.mac) + ipv4(source, api.ip);
    const from = { host: stock.host, network: "pos", device: "vxlan1" };
    assert.deepEqual(await arriving(from, api, { alice: frame(alice.ip) }, frame(stock.ip)), []);
  },

  async "a widened file does not lead to the device host"({ cloud, api, bob }) {
    using talks = new Talks();
    await talks.expect({
      pass: [talks.open(bob, api, api.ip, 80)],
      stop: BOTH.map((how) => talks.open(bob, cloud.lab, cloud.address, 80, how)),
    });
  },

  async "under default deny, only the allowed group reaches the shops"(
    { cloud, shops, alice, bob },
  ) {
    await run(cloud, "rule add pos --from device:support --to spoke:host:any --port 22");
    await run(cloud, "rule add pos --from device:support --to 10.200.0.0/16 --port 80");
    await run(cloud, "network update pos --default deny");
    for (const { tillIp } of shops) {
      await waitFor("the rules", () => bob.sh(`! ping -n -c 1 -W 1 ${tillIp}`));
    }
    const captures = await Promise.all(
      shops.map(({ box }) => Capture.start({ host: box.lab, device: "ag-pos" })),
    );
    using talks = new Talks();
    await talks.expect({ stop: toShops(talks, bob, shops), pass: toShops(talks, alice, shops) });
    for (const capture of captures) assert.deepEqual(await capture.stop(`src ${bob.ip}`), []);
  },

  async "trace and doctor agree with the packets"({ cloud, shops: [{ tillIp }], bob }) {
    await prints(
      cloud,
      "trace device:alice box.south.pos 22",
      /allowed by "from device:support .*last handshake/,
    );
    await prints(cloud, `trace ${bob.ip} ${tillIp} 80`, /agent rule add pos --from device:bob /);
    await prints(cloud, `trace api ${bob.ip} 80`, /accepts no connections/);
    await prints(cloud, "doctor", /devices 2 of 2 unexpired/);
    assert.deepEqual(await cloud.plan(), []);
  },

  async "no host stores a device's private key, and no box learns of a device"(
    { cloud, shops, alice },
  ) {
    const [, key] = /^PrivateKey = (.*)/m.exec(alice.file);
    const publicKey = (await alice.sh(`${WG} show pos public-key`)).trim();
    const filesWith = (host, text) =>
      host.sh(`grep -rlF -D skip --exclude-dir='runtime*' '${text}' ${STATE_DIR} ${RUN_DIR}; true`);
    assert.notEqual(await filesWith(cloud, publicKey), "");
    assert.equal(await filesWith(cloud, key), "");
    const [, presharedKey] = /^PresharedKey = (.*)/m.exec(alice.file);
    const copies = (await filesWith(cloud, presharedKey)).trim().split("\n");
    assert.match(copies.join(), /projection\.json/);
    assert.equal(await cloud.sh(`find ${copies.join(" ")} -perm /077`), "");
    for (const { box } of shops) {
      for (const text of ["alice", publicKey, presharedKey]) {
        assert.equal(await filesWith(box, text), "");
      }
    }
  },
};

Deno.test("devices reach what the rules allow, and nothing reaches them", (t) =>
  withWorld(layout, async (world) => inSteps(t, await setUp(world), steps)));
