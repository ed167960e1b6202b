import assert from "node:assert/strict";
import { forSeeds, type LanKind, wayOf, type World } from "./world.ts";

/** A shop that has just failed over. It talks to a relay, to a peer that leads it, and to one that follows it. */
function onBackup(world: World, peerKind: LanKind = "public") {
  const relay = world.add("public", { isRelay: true });
  world.add("public", { isRelay: true });
  const [leader, shop, follower] = [peerKind, "masquerade" as const, peerKind].map((kind) =>
    world.add(kind)
  );
  const peers = [relay, leader, follower];
  for (const peer of peers) world.share(shop, peer);
  world.start();
  const streams = world.pairs().map(([from, to]) => world.stream(from, to, 200));
  world.run(5_000);
  const [router] = shop.lan.nats;
  const backup = router.backup = { address: world.newAddress(), isChosen: () => true };
  router.forget();
  world.run(10_000 + world.prng.below(20_000));
  const silenceMs = () => Math.max(...streams.map((stream) => stream.takeSilenceMs()));
  const addresses = () => new Set(peers.map((peer) => shop.pathTo(peer)?.seenAddress));
  assert(router.backupPackets > 0);
  silenceMs();
  return { shop, peers, router, backup, silenceMs, addresses };
}

for (const peerKind of ["public", "masquerade"] as const) {
  Deno.test(`paths: a shop leaves its backup uplink without loss, with ${peerKind} peers`, () => {
    forSeeds(2, (world) => {
      const { shop, peers, router, backup, silenceMs } = onBackup(world, peerKind);
      if (world.seed % 2 === 0) router.address = world.newAddress();
      backup.isChosen = () => false;
      world.run(75_000);
      router.backupPackets = 0;
      world.run(200_000);
      assert(router.backupPackets < 30, `${router.backupPackets} packets took the backup`);
      assert(silenceMs() < 300);
      for (const peer of peers) {
        assert.deepEqual([wayOf(shop, peer), wayOf(peer, shop)], ["direct", "direct"]);
      }
      assert.equal(shop.kernel.get(peers[0].index)?.source, null, "it is back on its usual port");
    });
  });
}

Deno.test("paths: a shop takes its backup uplink again right after it has left it", () => {
  forSeeds(1, (world) => {
    const { router, backup, silenceMs, addresses } = onBackup(world);
    for (const isDown of [false, true, false]) {
      backup.isChosen = () => isDown;
      if (isDown) router.forget();
      world.run(75_000);
      assert.deepEqual(addresses(), new Set([isDown ? backup.address : router.address]));
      assert(silenceMs() < (isDown ? 3_000 : 300));
    }
  });
});
