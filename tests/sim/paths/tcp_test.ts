import assert from "node:assert/strict";
import { isTcp } from "../../../src/lib/paths/mod.ts";
import type { Host } from "./host.ts";
import { forSeeds, wayOf, type World } from "./world.ts";

function addManager(world: World, delayMs = 10): Host {
  return Object.assign(world.add("public", { isRelay: true, delayMs }), { takesTcp: true });
}

/** @returns what mends it */
function blockUdp(world: World, host: Host): () => void {
  const mends = world.hosts.map((other) => world.cut(host, other));
  return () => mends.forEach((mend) => mend());
}

Deno.test("paths: hosts without UDP reach all others by TCP, and go back to UDP without a loss", () => {
  forSeeds(2, (world) => {
    const relay = addManager(world);
    const [hotel, firm, home] = [1, 2, 3].map(() => world.add("masquerade"));
    world.share(relay, hotel, firm, home);
    const mends = [hotel, firm].map((host) => blockUdp(world, host));
    world.start();
    world.run(8_000);
    assert.deepEqual(world.unreached(), []);
    const ways = () => [relay, firm, home].flatMap((one) => [wayOf(hotel, one), wayOf(one, hotel)]);
    assert.deepEqual(ways(), [...Array(2).fill("direct, TCP"), ...Array(4).fill("by node1, TCP")]);
    assert.deepEqual(hotel.finder?.relaysByTcp(hotel.uptimeMs), [relay.nodeId]);
    world.run(90_000);
    assert.deepEqual([world.unreached(), hotel.dials, home.dials], [[], 1, 0]);

    const streams = [relay, home].flatMap((one) => [
      world.stream(hotel, one, 100),
      world.stream(one, hotel, 100),
    ]);
    for (const mend of mends) mend();
    world.run(25_000);
    assert.deepEqual([wayOf(hotel, relay), wayOf(relay, hotel)], ["direct", "direct"]);
    assert.deepEqual([wayOf(hotel, home), hotel.connected.size], ["direct", 0]);
    for (const stream of streams) assert.ok(stream.sent - stream.arrived <= 1);
    assert.deepEqual(hotel.newAddresses, []);
  });
});

Deno.test("paths: a pair heals within 15 s when UDP ends, the connection breaks, or an agent restarts", () => {
  forSeeds(2, (world) => {
    const relay = addManager(world);
    const [hotel, home] = [world.add("masquerade"), world.add("masquerade")];
    world.share(hotel, home);
    world.start();
    const streams = world.pairs().map(([from, to]) => world.stream(from, to, 200));
    const restart = (host: Host) => () => (host.stopAgent(), host.startAgent());
    const events = [() => blockUdp(world, hotel), () => hotel.hangUp(relay)];
    for (const event of [...events, restart(hotel), restart(relay)]) {
      event();
      world.run(16_000);
      for (const stream of streams) assert.ok(stream.takeSilenceMs() < 10_000, `${event}`);
      assert.equal(wayOf(home, hotel), "by node1, TCP");
    }
  });
});

Deno.test("paths: a far relay by UDP is preferred to a near one by TCP, also on the way to that one", () => {
  forSeeds(2, (world) => {
    const [near] = [addManager(world), addManager(world, 80)];
    const [shop, home] = [world.add("random"), world.add("random")];
    world.share(near, shop, home);
    world.cut(shop, near);
    const mend = world.cut(shop, world.hosts[1]);
    world.start();
    for (const [from, to] of world.pairs()) world.stream(from, to, 500);
    world.run(15_000);
    assert.equal(wayOf(shop, home), "by node1, TCP");
    mend();
    world.run(15_000);
    const ways = [near, home].flatMap((one) => [wayOf(shop, one), wayOf(one, shop)]);
    assert.deepEqual(ways, Array(4).fill("by node2"));
  });
});

Deno.test("paths: a relay that comes back gets no connection from hosts whose UDP passes", () => {
  forSeeds(2, (world) => {
    const relay = addManager(world);
    world.share(world.add("masquerade"), world.add("masquerade"));
    world.start();
    world.run(40_000);
    relay.stopAgent();
    world.run(45_000 + world.prng.below(10_000));
    // A host dials shortly after each unanswered ping. The next test has a relay that returns in between.
    const sentBytes = () => world.hosts.reduce((sum, host) => sum + host.sentBytes, 0);
    for (let before = -1; before !== sentBytes(); world.run(1_000)) before = sentBytes();
    relay.startAgent();
    const dials = () => world.hosts.map((host) => host.dials);
    const before = dials();
    world.run(30_000);
    assert.deepEqual([dials(), relay.connected.size], [before, 0]);
  });
});

Deno.test("paths: no packet takes a connection that was made while the relay's agent started", () => {
  forSeeds(20, (world) => {
    const [relay, home] = [addManager(world), world.add("masquerade")];
    world.share(relay, home);
    world.start();
    for (const [from, to] of world.pairs()) world.stream(from, to, 100);
    world.run(5_000);
    relay.stopAgent();
    world.run(8_000 + world.prng.below(2_000));
    // An agent that starts may serve TCP first.
    const mend = blockUdp(world, home);
    relay.startAgent();
    while (home.connected.size === 0) world.run(1);
    mend();
    world.weather = { loss: 0, jitterMs: 100 };
    for (let ms = 0; ms < 3_000; ms++) {
      world.run(1);
      const entries = [relay, home].flatMap((host) => [...host.kernel.values()]);
      assert.deepEqual(entries.filter(isTcp), []);
    }
    assert.deepEqual([wayOf(home, relay), wayOf(relay, home)], ["direct", "direct"]);
  });
});
