import assert from "node:assert/strict";
import type { Host } from "./host.ts";
import { forSeeds, type LanKind, wayOf, type World } from "./world.ts";

/** Two relays, of which the first is nearer, and a pair whose path is found. */
function pairOf(world: World, kind: LanKind): readonly [Host, Host] {
  for (const delayMs of [10, 40]) world.add("public", { isRelay: true, delayMs });
  const pair = [world.add(kind), world.add(kind)] as const;
  world.share(...pair);
  world.start();
  world.run(3_000);
  return world.seed % 2 === 0 ? pair : [pair[1], pair[0]];
}

Deno.test("paths: a direct path that passes only pings is left within 10 s, also with a packet every 2 s", () => {
  forSeeds(4, (world) => {
    const [one, other] = pairOf(world, "masquerade");
    const stream = world.stream(one, other, world.seed <= 2 ? 2_000 : 50);
    world.run(3_000);
    world.cutOneWay(one, other, "packets");
    world.run(10_000);
    assert.deepEqual([wayOf(one, other), wayOf(other, one)], ["by node1", "direct"]);
    const lost = stream.sent - stream.arrived;
    world.run(20_000);
    assert.ok(stream.sent - stream.arrived <= lost + 1);
  });
});

Deno.test("paths: so is a relay, although it is the nearest", () => {
  forSeeds(2, (world) => {
    const [one, other] = pairOf(world, "random");
    const streams = world.pairs().map(([from, to]) => world.stream(from, to, 200));
    world.run(3_000);
    world.cut(world.hosts[0], one, "packets");
    world.run(30_000);
    for (const stream of streams) assert.ok(stream.takeSilenceMs() <= 5_000);
    assert.deepEqual([wayOf(one, other), wayOf(other, one)], ["by node2", "by node2"]);
  });
});

Deno.test("paths: a pair with a relay leaves its direct path too, and the tries of that path get rare", () => {
  forSeeds(1, (world) => {
    const [one] = pairOf(world, "masquerade");
    const [relay] = world.hosts;
    world.share(one, relay);
    world.project();
    const mend = world.cut(one, relay, "packets");
    const stream = world.stream(one, relay, 500);
    world.run(600_000);
    assert.equal(wayOf(one, relay), "by node2");
    assert.ok(
      stream.sent - stream.arrived < 0.03 * stream.sent,
      `${stream.arrived} of ${stream.sent}`,
    );
    mend();
    world.run(400_000);
    assert.equal(wayOf(one, relay), "direct");
  });
});

Deno.test("paths: where no way delivers, the host knows it, and packets pass as soon as the cause has gone", () => {
  forSeeds(2, (world) => {
    const [one, other] = pairOf(world, "masquerade");
    const stream = world.stream(one, other, 200);
    other.hasKeys = false;
    world.run(40_000);
    assert.ok((one.pathTo(other)?.losesPacketsForMs ?? 0) > 30_000);
    other.hasKeys = true;
    world.run(2_000);
    assert.deepEqual([stream.arrived > 5, one.pathTo(other)?.losesPacketsForMs], [true, 0]);
    world.run(62_000);
    assert.equal(wayOf(one, other), "direct");
  });
});

Deno.test("paths: neither a tenth of loss, nor rare packets, nor a peer that tells no tally makes a way count as losing", () => {
  forSeeds(6, (world) => {
    const [one, other] = pairOf(world, "masquerade");
    other.tellsTally = world.seed % 3 !== 0;
    world.weather = { loss: world.seed % 3 === 1 ? 0.1 : 0, jitterMs: 100 };
    world.stream(one, other, world.seed % 3 === 2 ? 7_000 : 100);
    for (let look = 0; look < 240; look++) {
      world.run(250);
      assert.equal(one.pathTo(other)?.losesPacketsForMs, 0);
    }
  });
});
