import assert from "node:assert/strict";
import type { Host } from "./host.ts";
import { forSeeds, wayOf, type World } from "./world.ts";

/** The router restarts, and forwards for some seconds before it has its rules. */
function bootBadly(world: World, { lan: { nats: [router] } }: Host, forMs: number): void {
  router.forget();
  router.hasRules = false;
  world.run(forMs);
  router.hasRules = true;
}

function sourcesOf(host: Host): readonly unknown[] {
  return [...host.kernel.values()].flatMap(({ source }) => source ?? []);
}

Deno.test("paths: a host gets past a flow that its router does not translate, and later goes back to its port", () => {
  forSeeds(2, (world) => {
    const relay = world.add("one-to-one", { isRelay: true });
    const [home, shop] = [world.add("masquerade"), world.add("masquerade")];
    world.share(relay, home, shop);
    world.start();
    world.run(world.seed % 2 === 0 ? 5_000 : 60_000);
    bootBadly(world, home, 6_000 + world.prng.below(20_000));
    world.run(25_000);
    assert.deepEqual(world.unreached(), []);
    assert.notDeepEqual(sourcesOf(home), []);
    const stream = world.stream(home, relay, 500);
    world.run(300_000);
    assert.deepEqual([sourcesOf(home), [...home.openPorts], [...home.admittedPorts]], [[], [], []]);
    assert.ok(stream.takeSilenceMs() < 600);
    assert.deepEqual(world.unreached(), []);
  });
});

Deno.test("paths: a host on a spare port gets direct paths, and loses no packet while its agent is dead or comes back", () => {
  forSeeds(2, (world) => {
    world.add("public", { isRelay: true });
    const [home, shop] = [world.add("masquerade"), world.add("masquerade")];
    world.share(home, shop);
    world.start();
    const streams = world.pairs().map(([from, to]) => world.stream(from, to, 100));
    world.run(3_000);
    bootBadly(world, home, 2_000);
    world.run(8_000);
    assert.deepEqual([wayOf(home, shop), wayOf(shop, home)], ["direct", "direct"]);
    for (const stream of streams) assert.ok(stream.takeSilenceMs() < 6_000);
    home.stopAgent();
    world.run(10_000);
    home.startAgent();
    world.run(90_000);
    for (const stream of streams) assert.ok(stream.takeSilenceMs() < 200);
  });
});

Deno.test("paths: a far host reaches a manager whose forwarded port a neighbour has taken", () => {
  forSeeds(2, (world) => {
    const home = world.lan("masquerade");
    const [manager, neighbour] = [world.add(home, { isRelay: true }), world.add(home)];
    const far = world.add("masquerade");
    far.address = "192.168.8.2";
    home.nats[0].forwarded.set(19998, `${manager.address}:19998`);
    world.share(far, manager);
    world.share(far, neighbour);
    world.start();
    const streams = world.pairs().map(([from, to]) => world.stream(from, to, 500));
    world.run(5_000);
    home.nats[0].forget();
    home.nats[0].outward(
      `${neighbour.address}:19998`,
      `${world.publicAddressOf(far)}:19998`,
      world.nowMs,
    );
    world.run(60_000);
    const silenceMs = Math.max(...streams.map((stream) => stream.takeSilenceMs()));
    assert.ok(silenceMs > 2_000 && silenceMs < 7_000, `silent for ${silenceMs} ms`);
  });
});

Deno.test("paths: a relay that is asked at its second address answers from there, and so do its packets", () => {
  forSeeds(2, (world) => {
    const relay = world.add("public", { isRelay: true });
    relay.aliases.push(world.newAddress());
    world.share(relay, world.add("random"), world.add("random"), world.add("public"));
    world.start();
    world.run(1_000);
    assert.deepEqual(world.unreached(), []);
    world.run(120_000);
    assert.deepEqual(world.unreached(), []);
    assert.deepEqual(world.hosts.slice(1).flatMap(sourcesOf), []);
  });
});

Deno.test("paths: a relay knows the hosts whose pings arrive and whose answers do not", () => {
  forSeeds(2, (world) => {
    const relay = world.add("public", { isRelay: true });
    const [deaf, blocked, well] = [1, 2, 3].map(() => world.add("masquerade"));
    world.share(deaf, blocked, well);
    world.start();
    world.run(world.seed % 2 === 0 ? 0 : 60_000);
    const mend = world.cutOneWay(relay, deaf);
    world.cut(relay, blocked);
    const unanswered = () => relay.finder?.unanswered(8_000, relay.uptimeMs);
    world.run(25_000);
    assert.deepEqual(unanswered(), [deaf.nodeId]);
    mend();
    world.run(45_000);
    assert.deepEqual(unanswered(), []);
  });
});
