import assert from "node:assert/strict";
import { decodeDatagram } from "../../../src/lib/paths/datagram.ts";
import { forSeeds, type LanKind, wayOf, type World } from "./world.ts";

const KINDS: readonly LanKind[] = ["public", "one-to-one", "masquerade", "double", "random"];

/** A router with random ports passes only answers of a host that lets everything in. */
function canBeDirect(one: LanKind, other: LanKind): boolean {
  const kinds = [one, other];
  return !kinds.includes("random") || kinds.includes("public") || kinds.includes("one-to-one");
}

function talk(world: World, forMs: number): void {
  const streams = world.pairs().map(([from, to]) => world.stream(from, to, 1_000));
  world.run(forMs);
  for (const stream of streams) stream.stop();
}

Deno.test("paths: hosts behind all kinds of routers talk within a second, directly where the routers allow it", () => {
  forSeeds(2, (world) => {
    const relay = world.add("one-to-one", { isRelay: true });
    const hosts = [...KINDS, ...KINDS].map((kind) => ({ kind, host: world.add(kind) }));
    world.share(...world.hosts);
    world.weather = { loss: 0, jitterMs: 10 };
    world.start();
    world.run(800);
    assert.deepEqual(world.unreached(), []);
    for (const one of hosts) {
      assert.deepEqual([wayOf(one.host, relay), wayOf(relay, one.host)], ["direct", "direct"]);
      for (const other of hosts.filter((other) => other !== one)) {
        const expected = canBeDirect(one.kind, other.kind) ? "direct" : "by node1";
        assert.equal(wayOf(one.host, other.host), expected, `${one.kind} to ${other.kind}`);
      }
    }
  });
});

Deno.test("paths: they are found although a fifth of all datagrams is lost, and the rest is reordered", () => {
  forSeeds(4, (world) => {
    world.add("public", { isRelay: true });
    const [one, other, third] = [world.add("masquerade"), world.add("double"), world.add("random")];
    world.share(one, other, third);
    world.weather = { loss: 0.2, jitterMs: 300 };
    world.start(3_000);
    talk(world, 15_000);
    world.weather = { loss: 0, jitterMs: 0 };
    assert.deepEqual(world.unreached(), []);
    talk(world, 4_000);
    assert.deepEqual([wayOf(one, other), wayOf(one, third)], ["direct", "by node1"]);
  });
});

Deno.test("paths: two sites behind one router use their private addresses, also without a relay", () => {
  forSeeds(2, (world) => {
    const lan = world.lan("random");
    const [one, other] = [world.add(lan), world.add(lan)];
    world.share(one, other);
    world.start();
    world.run(500);
    assert.deepEqual(world.unreached(), []);
    assert.equal(one.kernel.get(other.index)?.place, "192.168.1.3:19998");
  });
});

Deno.test("paths: a relay serves a host of its own site, and a different host at the peer's private address gets nothing", () => {
  forSeeds(2, (world) => {
    const cloud = world.lan("one-to-one");
    const [relay, near] = [world.add(cloud, { isRelay: true }), world.add(cloud)];
    const home = world.lan("random");
    const [neighbour, far] = [world.add(home), world.add(home)];
    assert.equal(near.address, far.address);
    world.share(near, far);
    world.share(near, neighbour);
    world.start();
    world.run(1_000);
    assert.deepEqual(world.unreached(), []);
    assert.equal(near.kernel.get(relay.index)?.place, "192.168.1.2:19998");
    assert.deepEqual([wayOf(near, far), wayOf(neighbour, near)], ["by node1", "by node1"]);
  });
});

Deno.test("paths: a pair takes the relay with the shorter round trip, and follows when that changes", () => {
  forSeeds(2, (world) => {
    const [slow] = [80, 20].map((delayMs) => world.add("public", { isRelay: true, delayMs }));
    const [one, other] = [world.add("random"), world.add("random")];
    world.share(one, other);
    world.start();
    talk(world, 3_000);
    assert.deepEqual([wayOf(one, other), wayOf(other, one)], ["by node2", "by node2"]);
    assert.equal(one.pathTo(other)?.roundTripMs, 120);
    const stream = world.stream(one, other);
    slow.lan.delayMs = 2;
    world.run(10_000);
    stream.stop();
    world.run(500);
    assert.deepEqual([wayOf(one, other), wayOf(other, one)], ["by node1", "by node1"]);
    assert.equal(stream.arrived, stream.sent);
  });
});

Deno.test("paths: a pair does not swing between two relays that are about equally far", () => {
  forSeeds(2, (world) => {
    for (const delayMs of [20, 21]) world.add("public", { isRelay: true, delayMs });
    const [one, other] = [world.add("random"), world.add("random")];
    world.share(one, other);
    world.weather = { loss: 0.01, jitterMs: 8 };
    world.start();
    talk(world, 3_000);
    const before = one.moves + other.moves;
    talk(world, 120_000);
    assert.equal(one.moves + other.moves, before);
  });
});

Deno.test("paths: a round trip of more than a second keeps its direct path", () => {
  forSeeds(2, (world) => {
    world.add("public", { isRelay: true });
    const [one, other] = [
      world.add("masquerade", { delayMs: 350 }),
      world.add("masquerade", { delayMs: 350 }),
    ];
    world.share(one, other);
    world.start();
    talk(world, 10_000);
    const before = one.moves + other.moves;
    talk(world, 20_000);
    assert.deepEqual([wayOf(one, other), wayOf(other, one), one.moves + other.moves], [
      "direct",
      "direct",
      before,
    ]);
  });
});

Deno.test("paths: hosts that share no network send each other nothing", () => {
  forSeeds(1, (world) => {
    const relay = world.add("public", { isRelay: true });
    const [one, other, apart] = [world.add("public"), world.add("public"), world.add("public")];
    world.share(one, other);
    const senders = new Set<string>();
    world.onDatagram = ({ from, to }) => void (to === apart && senders.add(from));
    world.start();
    talk(world, 5_000);
    assert.deepEqual([...senders], [`${relay.address}:19998`]);
  });
});

/** Runs until the host has no pending peer. Returns how long that took. */
function awaitSetup(world: World, host): number {
  const beganMs = world.nowMs;
  assert.notDeepEqual(host.finder.pendingPeers, []);
  while (host.finder.pendingPeers.length > 0 && world.nowMs - beganMs < 5_000) world.run(1);
  return world.nowMs - beganMs;
}

Deno.test("paths: a new peer is pending until both hosts have a path, and no longer", () => {
  for (const [kind, otherKind] of KINDS.flatMap((one) => KINDS.map((other) => [one, other]))) {
    forSeeds(1, (world) => {
      world.add("public", { isRelay: true });
      const [one, other] = [world.add(kind, { delayMs: 30 }), world.add(otherKind)];
      world.start();
      world.run(3_000);
      world.share(one, other);
      one.project();
      other.project();
      const tookMs = awaitSetup(world, one);
      const ways = [one.pathTo(other).way, other.pathTo(one).way];
      assert(
        !ways.includes("none") && tookMs < 500,
        `${kind} to ${otherKind}: ${ways}, ${tookMs} ms`,
      );
    });
  }
});

Deno.test("paths: a new peer that answers pings is pending while it gets no pong", () => {
  forSeeds(1, (world) => {
    const [one, other] = [world.add("public"), world.add("public")];
    other.intercept = (payload) => decodeDatagram(payload)?.message.kind === "pong";
    one.intercept = (payload) => decodeDatagram(payload)?.message.kind === "ping";
    world.share(one, other);
    world.start();
    world.run(500);
    assert.deepEqual([wayOf(one, other), one.finder.pendingPeers], ["direct", [other.nodeId]]);
  });
});

Deno.test("paths: a new peer is pending for at most a second if it or the relay is down", () => {
  for (const down of [0, 2]) {
    forSeeds(1, (world) => {
      world.add("public", { isRelay: true });
      const [one, other] = [world.add("random"), world.add("random")];
      world.start();
      world.hosts[down].powerOff();
      world.run(3_000);
      world.share(one, other);
      one.project();
      other.project();
      const tookMs = awaitSetup(world, one);
      assert(tookMs >= 900 && tookMs <= 1_000, `${tookMs} ms`);
    });
  }
});

Deno.test("paths: a restarted agent has no pending peers", () => {
  forSeeds(1, (world) => {
    const [one, other] = [world.add("public"), world.add("public")];
    world.share(one, other);
    world.start();
    world.run(3_000);
    one.stopAgent();
    one.startAgent();
    assert.deepEqual(one.finder.pendingPeers, []);
  });
});

Deno.test("paths: a peer that leaves is no longer pending", () => {
  forSeeds(1, (world) => {
    const [one, other] = [world.add("random"), world.add("random")];
    world.share(one, other);
    world.start();
    one.peers.clear();
    one.project();
    assert(awaitSetup(world, one) <= 1);
  });
});
