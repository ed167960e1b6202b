import assert from "node:assert/strict";
import { forSeeds, wayOf, type World } from "./world.ts";

function busyShop(world: World) {
  const cloud = Object.assign(world.add("public", { isRelay: true }), { takesTcp: true });
  const [shop, other] = [world.add("masquerade"), world.add("public")];
  world.share(cloud, shop);
  world.start();
  world.stream(shop, cloud, 500);
  world.run(5_000);
  return { cloud, shop, other };
}

Deno.test("paths: with 6 s of queue a path stays, counts no loss, and a new peer is found", () => {
  forSeeds(2, (world) => {
    const { cloud, shop, other } = busyShop(world);
    for (const delayMs of [500, 1_500, 3_000]) {
      shop.lan.delayMs = delayMs;
      world.run(2_000);
    }
    world.run(10_000);
    for (let second = 0; second < 40; second++) {
      world.run(1_000);
      assert.deepEqual([wayOf(shop, cloud), wayOf(cloud, shop)], ["direct", "direct"]);
    }
    const { smoothedRoundTripMs, pings } = shop.pathTo(cloud);
    assert.deepEqual([Math.round(smoothedRoundTripMs / 1000), pings.lost], [6, 0]);
    world.share(shop, other);
    world.project();
    world.run(20_000);
    assert.notEqual(wayOf(shop, other), "none");
  });
});

Deno.test("paths: the counts of pings show a line's loss, and leave out an outage", () => {
  forSeeds(1, (world) => {
    const { cloud, shop } = busyShop(world);
    cloud.takesTcp = false;
    const mend = world.cut(shop, cloud);
    world.run(60_000);
    assert.ok(shop.pathTo(cloud).pings.lost <= 6);
    mend();
    world.weather = { loss: 0.1, jitterMs: 0 };
    world.run(200_000);
    const { answered, lost } = shop.pathTo(cloud).pings;
    assert.ok(
      Math.abs(lost / (answered + lost) - 0.19) < 0.05,
      `${lost} lost, ${answered} answered`,
    );
  });
});
