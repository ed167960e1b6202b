import assert from "node:assert/strict";
import type { Host } from "./host.ts";
import { forSeeds, type LanKind, wayOf, type World } from "./world.ts";

const DAY_MS = 86_400_000;
/** Longer than a pair stays busy and a router remembers, together. */
const REST_MS = 90_000;

/** Three relays, and a host with some peers. */
function withPeers(world: World, peers: number): Host {
  for (const delayMs of [10, 30, 50]) world.add("one-to-one", { isRelay: true, delayMs });
  const host = world.add("masquerade");
  for (let count = 0; count < peers; count++) {
    world.share(host, world.add(count % 2 === 0 ? "masquerade" : "random"));
  }
  world.start();
  world.run(REST_MS);
  return host;
}

/** With Ethernet headers. */
function megabytesPerDay(
  world: World,
  host: Host,
): { readonly sent: number; readonly received: number } {
  const forMs = 600_000;
  host.sentBytes = host.receivedBytes = 0;
  world.run(forMs);
  const perDay = (bytes: number) => bytes * DAY_MS / forMs / 1e6;
  return { sent: perDay(host.sentBytes), received: perDay(host.receivedBytes) };
}

Deno.test("paths: an idle host with ten peers and three relays sends and receives under 5 MB a day, and stays in reach", () => {
  forSeeds(1, (world) => {
    const { sent, received } = megabytesPerDay(world, withPeers(world, 10));
    console.log(`${sent.toFixed(2)} MB sent, ${received.toFixed(2)} MB received`);
    assert.ok(sent > 0 && sent + received < 5);
    assert.deepEqual(world.unreached(), []);
  });
});

Deno.test("paths: an idle host sends no more with 25 peers than with one", () => {
  const sent = [];
  for (const peers of [1, 25]) {
    forSeeds(1, (world) => sent[peers] = megabytesPerDay(world, withPeers(world, peers)).sent);
  }
  assert.ok(sent[25] < 1.1 * sent[1], `${sent[25]} and ${sent[1]} MB a day`);
});

Deno.test("paths: it sends under 5 MB a day, too, with a dead relay, half of its peers switched off, and loss", () => {
  forSeeds(1, (world) => {
    const host = withPeers(world, 10);
    world.weather = { loss: 0.02, jitterMs: 20 };
    for (const dead of [world.hosts[0], ...world.hosts.slice(-5)]) dead.powerOff();
    world.run(600_000);
    const { sent } = megabytesPerDay(world, host);
    console.log(`${sent.toFixed(2)} MB sent`);
    assert.ok(sent < 5);
  });
});

function restingPair(
  world: World,
  relays: number,
  kind: LanKind = "masquerade",
): readonly [Host, Host] {
  for (let count = 0; count < relays; count++) {
    world.add("public", { isRelay: true, delayMs: 10 + 30 * count });
  }
  const pair = [world.add(kind), world.add(kind)] as const;
  world.share(...pair);
  world.start();
  world.run(REST_MS + world.prng.below(20_000));
  assert.deepEqual([wayOf(pair[0], pair[1]), pair[0].pathTo(pair[1])?.isIdle], ["by node1", true]);
  return pair;
}

Deno.test("paths: a resting pair is direct 1.5 s after its first packet, and loses none", () => {
  forSeeds(3, (world) => {
    const [one, other] = restingPair(world, 1);
    const stream = world.stream(one, other, 10);
    world.run(1_500);
    assert.deepEqual([wayOf(one, other), wayOf(other, one)], ["direct", "direct"]);
    stream.stop();
    world.run(500);
    assert.equal(stream.arrived, stream.sent);
  });
});

Deno.test("paths: 10 s after the relay of a resting pair has died, its first packet passes", () => {
  forSeeds(3, (world) => {
    restingPair(world, 2);
    world.hosts[0].powerOff();
    world.run(10_000);
    assert.deepEqual(world.unreached(), []);
  });
});

Deno.test("paths: a pair that sends to a dead relay out of its rest is silent for 3 s at most", () => {
  forSeeds(3, (world) => {
    const [one, other] = restingPair(world, 2);
    world.hosts[0].powerOff();
    const stream = world.stream(one, other);
    world.run(5_000);
    assert.ok(stream.takeSilenceMs() <= 3_000);
  });
});

Deno.test("paths: the two ends may rest on different relays, and one that loses the other's relay tells it", () => {
  forSeeds(3, (world) => {
    const [one, other] = restingPair(world, 2, "random");
    const [first, second] = world.hosts;
    other.stopAgent();
    other.kernel.set(one.index, { place: null, source: null, hop: second.index });
    first.lan.delayMs = second.lan.delayMs;
    other.startAgent();
    world.run(REST_MS);
    assert.deepEqual([wayOf(one, other), wayOf(other, one)], ["by node1", "by node2"]);
    world.cut(other, first);
    world.run(25_000);
    assert.deepEqual(world.unreached(), []);
  });
});

Deno.test("paths: an idle pair keeps its direct path open while it has no relay, and rests again when one is back", () => {
  forSeeds(3, (world) => {
    const [one, other] = restingPair(world, 1);
    world.stream(one, other).stop();
    world.run(2_000);
    world.hosts[0].powerOff();
    world.run(300_000);
    assert.deepEqual([wayOf(one, other), world.unreached()], ["direct", []]);
    world.run(REST_MS);
    world.hosts[0].boot();
    world.project();
    world.run(10_000);
    assert.deepEqual([wayOf(one, other), wayOf(other, one), world.unreached()], [
      "by node1",
      "by node1",
      [],
    ]);
  });
});

Deno.test("paths: one end alone, woken without traffic, has the other open its NAT", () => {
  forSeeds(2, (world) => {
    const [one, other] = restingPair(world, 1);
    one.finder?.wake(other.index, one.uptimeMs);
    world.run(1_500);
    assert.deepEqual([wayOf(one, other), wayOf(other, one)], ["direct", "by node1"]);
    assert.deepEqual(world.unreached(), []);
  });
});
