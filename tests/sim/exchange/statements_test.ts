/** The statements of hosts. `EXCHANGE_SEEDS=1000` runs more random days, `EXCHANGE_SEED=7` one. */
import assert from "node:assert/strict";
import { Shop, ShopHost } from "./shop.ts";
import { CALM } from "./site.ts";

const ONE_SEED = Deno.env.get("EXCHANGE_SEED");
const SEEDS = ONE_SEED
  ? [Number(ONE_SEED)]
  : Array.from({ length: Number(Deno.env.get("EXCHANGE_SEEDS") ?? 5) }, (_, at) => at + 1);

/** Hosts that have lost the leader, and have talked. */
function offline(size = 2) {
  const shop = new Shop(1, size);
  shop.link();
  shop.run(4_500);
  return [shop, ...shop.hosts];
}

function assertIdle(shop: Shop): void {
  const before = [shop.recording.length, shop.writes];
  for (const host of shop.hosts) host.start();
  shop.run(65_000);
  assert.deepEqual([shop.recording.length, shop.writes], before);
  for (const { stored, exchange } of shop.hosts) assert(stored.size === 0 && exchange.isIdle);
}

function liveDay(shop: Shop): void {
  const { random, hosts } = shop;
  let leases = 100;
  const lease = (host) => host.reboot(`192.0.2.${leases++}`);
  const events = [
    (host) => host.start(),
    (host) => host.start(),
    (host) => host.stop(),
    (host) => host.reboot(),
    (host) => host.restartAgent(),
    (host) => host.isLinked = !host.isLinked,
    (host) => host.isLinked = !host.isLinked,
    lease,
    () => hosts.forEach(lease),
    () => shop.link(),
  ];
  for (let round = 0; round < 2; round++) {
    shop.weather = { loss: 0.2, delay: 0.1, replay: 0.05, lag: 0.5 };
    for (let event = 0; event < 12; event++) {
      random.pick(events)(random.pick(hosts));
      shop.run(random.pick([100, 500, 3_200, 6_000]));
    }
    shop.weather = CALM;
    shop.run(25_000);
    shop.assertAgreement();
  }
  // The leader's return disturbs nothing, in any order.
  shop.weather = { ...CALM, lag: 0.8 };
  for (const host of hosts) {
    host.isLinked = true;
    shop.run(random.pick([100, 5_000]), () => shop.assertAgreement());
  }
  shop.run(30_000, () => shop.assertAgreement());
  assertIdle(shop);
}

Deno.test("statements: after any day, hosts know each other, and the leader's return disturbs nothing", () => {
  for (const seed of SEEDS) {
    try {
      liveDay(new Shop(seed, 3));
    } catch (cause) {
      throw new Error(`Repeat it with EXCHANGE_SEED=${seed}`, { cause });
    }
  }
});

Deno.test("statements: hosts with a leader send and write nothing, also in an election", () => {
  const shop = new Shop(1, 3);
  shop.link();
  shop.run(2_000);
  shop.link(...shop.hosts);
  assertIdle(shop);
  assert.equal(shop.recording.length, 0);
});

Deno.test("statements: a host that was off learns what has started, also from a peer with a leader", () => {
  const shop = new Shop(1, 2);
  const [back, till] = shop.hosts;
  back.stop();
  shop.run(500);
  till.isOn = false;
  back.start();
  shop.link(back);
  till.reboot();
  shop.run(4_000);
  shop.assertAgreement();
  back.stop();
  shop.run(600);
  shop.assertAgreement();
});

Deno.test("statements: a new endpoint counts at the address of its predecessor, but not the other way round", () => {
  for (const informed of ["its host", "the peer"]) {
    const shop = new Shop(1, 2);
    const [back, till] = shop.hosts;
    const { ip } = till.sees(back);
    const successor = { id: "s".repeat(25) + "a", name: "successor" };
    shop.link(informed === "its host" ? back : till);
    shop.amend = (projection) => {
      Object.assign(projection.networks[0].endpoints.find((one) => one.ip === ip), successor);
      return projection;
    };
    back.verdicts = [{ id: successor.id, reason: "starting" }];
    shop.run(5_000);
    const { networks: [{ endpoints }], absent = [] } = till.merged;
    assert.deepEqual(
      [endpoints.find((one) => one.ip === ip)?.name, absent],
      informed === "its host"
        ? ["successor", [{ id: back.nodeId, reason: "starting" }]]
        : [undefined, []],
    );
  }
});

Deno.test("statements: hosts that exchange their leases find each other, and leave out one that is off", () => {
  const [shop, a, b, c] = offline(3);
  c.isOn = false;
  const [first, third] = [a.address, c.address];
  a.reboot(third);
  b.reboot(first);
  shop.run(10_000);
  shop.assertAgreement([a, b]);
  assert.deepEqual([a.sees(c), b.sees(c)], [undefined, undefined]);
  c.reboot("192.0.2.2");
  shop.run(12_000);
  shop.assertAgreement();
});

Deno.test("statements: a move is refused while the old address answers", () => {
  const [shop, a, b] = offline();
  const copy = Object.assign(new ShopHost(shop, 4), {
    nodeId: a.nodeId,
    nodeKey: a.nodeKey,
    disk: a.disk,
  });
  copy.isLinked = false;
  copy.reboot();
  copy.start("copy");
  shop.hosts.push(copy);
  shop.run(20_000, () => shop.assertAgreement([a, b]));
  assert.equal(copy.exchange.move, null);
  a.isOn = false;
  shop.run(10_000);
  shop.assertAgreement([copy, b]);
});

Deno.test("statements: a host behind a NAT does not move into its site", () => {
  const [shop, a, b] = offline();
  const [inner, outer, old] = ["10.0.0.7", "192.0.2.77", a.address];
  const deliver = shop.deliver.bind(shop);
  shop.deliver = ({ bytes, from, to }) =>
    deliver({ bytes, from: from === inner ? outer : from, to: to === outer ? inner : to });
  a.reboot(inner);
  shop.run(20_000);
  assert.deepEqual([a.exchange.move, b.sees(a).vtepAddress], [null, old]);
  assert.deepEqual(b.exchange.silentPeers(), [old]);
});

Deno.test("statements: no recording brings a name or an address back", () => {
  const [shop, a, b] = offline();
  for (
    const change of [
      () => a.start(),
      () => a.reboot("192.0.2.9"),
      () => a.restartAgent(),
      () => a.start(),
      () => a.start(),
    ]
  ) {
    change();
    shop.run(8_000);
  }
  a.isOn = false;
  const recording = shop.recording.filter(({ to }) => to === b.address);
  for (const restarts of [false, true]) {
    if (restarts) b.restartAgent();
    shop.run(3_200);
    for (const datagram of recording) {
      shop.deliver(datagram);
      shop.run(100, () => shop.assertAgreement());
    }
  }
});

Deno.test("statements: a reboot gives no right back, also while the peer is silent", () => {
  const shop = new Shop(1, 2);
  const [a, b] = shop.hosts;
  a.start();
  shop.run(500);
  shop.link();
  a.isOn = false;
  b.reboot();
  shop.run(4_000);
  assert.equal(b.sees(a).name, a.name);
});

Deno.test("statements: no member speaks for a different one, or takes its name", () => {
  const [shop, a, b, c] = offline(3);
  a.start(b.name);
  shop.run(1_000);
  assert.deepEqual([c.sees(a).name, c.sees(b).name], [null, b.name]);
  const { name } = b;
  b.nodeKey = a.nodeKey;
  b.restartAgent();
  b.start("forged");
  shop.run(8_000);
  assert.equal(c.sees(b).name, name);
});

Deno.test("statements: of two that take one name, all hosts choose the same", () => {
  const [shop, a, b] = offline(3);
  for (const host of [a, b]) host.start("db");
  shop.run(1_000);
  const winner = a.nodeId < b.nodeId ? ["db", null] : [null, "db"];
  for (const host of shop.hosts) assert.deepEqual([host.sees(a).name, host.sees(b).name], winner);
});

Deno.test("statements: a peer without a leader cannot undo what the leader has changed", () => {
  const [shop, a, b] = offline();
  shop.committed.get(a.nodeId).name = "renamed";
  for (const linked of [[b], []]) {
    shop.link(...linked);
    shop.run(8_000, () => assert.equal(b.sees(a).name, "renamed"));
  }
});

Deno.test("statements: a silent peer keeps its names until the leader has news of it", () => {
  const [shop, a, b] = offline();
  a.start();
  shop.run(1_000);
  shop.isBlocked = () => true;
  shop.link(b);
  shop.run(30_000, () => shop.assertAgreement());
  a.start();
  shop.link(a, b);
  shop.run(15_000);
  shop.assertAgreement();
  assertIdle(shop);
});

Deno.test("statements: readiness travels, and does not undo a drain", () => {
  const [shop, a, b] = offline();
  a.verdicts = [{ id: a.nodeId, reason: "unhealthy" }, { id: b.nodeId, reason: "unhealthy" }];
  shop.run(500);
  assert.deepEqual(b.merged.absent, [a.verdicts[0]]);
  const absent = [{ id: a.nodeId, reason: "drained" }];
  shop.amend = (projection) => ({ ...projection, absent });
  shop.link(b);
  a.verdicts = [];
  shop.run(1_000);
  assert.deepEqual(b.merged.absent, absent);
});

Deno.test("statements: what cannot be written down is neither taken nor confirmed", () => {
  const [shop, a, b] = offline();
  const [{ id }] = a.projection.networks;
  b.isFull = true;
  a.start();
  shop.run(5_000);
  assert.notEqual(b.sees(a).name, a.name);
  assert.deepEqual(a.exchange.unconfirmedOn(id), [b.address]);
  b.isFull = false;
  shop.run(5_000);
  shop.assertAgreement();
  assert.deepEqual(a.exchange.unconfirmedOn(id), []);
});

Deno.test("statements: a probe finds a closed port beforehand, and leaves nothing behind", () => {
  const shop = new Shop(1, 3);
  const [a, , c] = shop.hosts;
  shop.isBlocked = ({ to, from }) => to === c.address || from === c.address;
  a.exchange.probe(2_000);
  shop.run(2_000);
  assert.deepEqual(a.exchange.silentPeers(1_000), [c.address]);
  shop.run(15_000);
  assertIdle(shop);
});

Deno.test("statements: a projection without signers switches all of it off", () => {
  const [shop, a, b] = offline();
  a.start();
  shop.run(1_000);
  shop.amend = (one) => ({
    ...one,
    workAlone: "off",
    networks: [{ ...one.networks[0], signers: [] }],
  });
  shop.link(b);
  shop.run(200);
  shop.recording.length = 0;
  shop.run(10_000);
  assert.deepEqual([b.stored.size, shop.recording.filter(({ from }) => from === b.address)], [
    0,
    [],
  ]);
});

Deno.test("statements: a cluster that changes without a pause does not drown a host that has no leader", () => {
  const shop = new Shop(1, 4);
  const [alone, ...busy] = shop.hosts;
  shop.link(...busy);
  const change = () => busy.forEach((host) => host.start());
  shop.run(30_000, change);
  const before = shop.recording.length;
  shop.run(20_000, change);
  const got = shop.recording.slice(before).filter(({ to }) => to === alone.address);
  // Each of the two asks once in 2 s.
  assert(got.length <= busy.length * 22, `${got.length} datagrams in 20 s`);
  shop.run(5_000);
  shop.assertAgreement();
});

Deno.test("statements: the result of a check travels, and outlasts the silence of its host", () => {
  const shop = new Shop(1, 2);
  const [replica, client] = shop.hosts;
  const [check, service] = ["tcp:8008", { name: replica.name, ports: [], check: { port: 8008 } }];
  shop.amend = (projection) => ({
    ...projection,
    networks: projection.networks.map((one) => ({ ...one, services: [service] })),
  });
  shop.run(500);
  shop.link(client);
  replica.verdicts = [{ id: replica.nodeId, checks: [{ check, state: "check-failed" }] }];
  shop.run(5_000);
  const failed = [{ ...replica.verdicts[0], reason: "check-failed" }];
  assert.deepEqual(client.merged.absent, failed);
  replica.isOn = false;
  shop.run(60_000);
  assert.deepEqual(client.merged.absent, failed);
});
