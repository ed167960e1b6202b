import assert from "node:assert/strict";
import { decodeDatagram, encodeDatagram } from "../../../src/lib/paths/datagram.ts";
import type { Host } from "./host.ts";
import { forSeeds, type Recorded, wayOf, type World } from "./world.ts";

const STRANGER = "203.0.113.66:4444";

/** A relay, a direct and a relayed pair, with all datagrams that they have received. */
function recordedWorld(world: World): readonly Recorded[] {
  const recorded: Recorded[] = [];
  world.onDatagram = (one) => recorded.push(one);
  world.add("public", { isRelay: true });
  world.share(world.add("masquerade"), world.add("public"), world.add("random"));
  world.start();
  world.run(20_000);
  world.onDatagram = () => {};
  assert.equal(new Set(recorded.map(({ bytes }) => bytes[4])).size, 4, "all kinds are recorded");
  return recorded;
}

function assertIgnored(to: Host, bytes: Uint8Array, from: string): void {
  const { sentBytes, moves } = to;
  to.receive(bytes, from);
  assert.deepEqual({ sentBytes: to.sentBytes, moves: to.moves }, { sentBytes, moves });
}

Deno.test("paths: a recorded datagram gets no answer and moves nothing, also after a restart of the agent or a reboot", () => {
  forSeeds(1, (world) => {
    const recorded = recordedWorld(world);
    const restart = (host: Host) => (host.stopAgent(), host.startAgent());
    for (const change of [() => {}, restart, (host: Host) => host.boot()]) {
      world.hosts.forEach(change);
      for (const { bytes, from, to } of recorded) {
        assertIgnored(to, bytes, from);
        for (const host of world.hosts) assertIgnored(host, bytes, STRANGER);
      }
    }
  });
});

Deno.test("paths: a recording of a former peer gets no answer after two restarts, when it is a peer again", () => {
  forSeeds(1, (world) => {
    const recorded = recordedWorld(world);
    const [, host, peer] = world.hosts;
    host.peers.delete(peer);
    for (let count = 0; count < 2; count++) {
      host.stopAgent();
      host.startAgent();
    }
    host.peers.add(peer);
    host.project();
    for (const { bytes, from, to } of recorded) assertIgnored(to, bytes, from);
  });
});

Deno.test("paths: a relay that has put itself into a direct path loses that place when it departs", () => {
  forSeeds(2, (world) => {
    const hostile = world.add("public", { isRelay: true });
    world.add("public", { isRelay: true, delayMs: 40 });
    const pair = [world.add("random"), world.add("random")] as const;
    world.share(...pair);
    // It names a port of its own for each end, and passes on what arrives there.
    const portOf = ({ index }: Host) => `${hostile.address}:${index}`;
    const seenAt = new Map<Host, string>();
    let [passed, counter] = [0, 0];
    hostile.intercept = (payload, from, to) => {
      const target = pair.find((one) => portOf(one) === to);
      if (target !== undefined) {
        const sender = pair[0] === target ? pair[1] : pair[0];
        const place = seenAt.set(sender, from).get(target);
        if (place !== undefined) world.send(hostile, portOf(sender), place, payload);
        passed++;
        return true;
      }
      const outer = payload instanceof Uint8Array ? decodeDatagram(payload) : null;
      if (outer?.message.kind !== "forward") return false;
      const [sender, receiver] = [
        world.hosts[outer.sender - 1],
        world.hosts[outer.message.target - 1],
      ];
      const place = hostile.kernel.get(receiver.index)?.place ?? null;
      if (place === null || receiver.isRelay) return false;
      const message = {
        kind: "forwarded",
        seen: portOf(sender),
        inner: outer.message.inner,
      } as const;
      counter = Math.max(counter + 1, Math.floor(hostile.uptimeMs * 1000) + 500);
      const datagram = { sender: hostile.index, receiver: receiver.index, counter, message };
      const bytes = encodeDatagram(datagram, hostile.keyWith(receiver).derive());
      world.send(hostile, `${hostile.address}:19998`, place, bytes);
      return true;
    };
    world.start();
    const streams = world.pairs().map(([from, to]) => world.stream(from, to, 200));
    world.run(15_000);
    const ways = () => world.pairs().map(([from, to]) => wayOf(from, to));
    assert.deepEqual([ways(), passed > 50], [["direct", "direct"], true]);

    for (const stream of streams) stream.takeSilenceMs();
    hostile.isRelay = false;
    for (const host of world.hosts) world.after(world.prng.below(5_000), () => host.project());
    world.run(10_000);
    passed = 0;
    world.run(90_000);
    assert.deepEqual([ways(), passed], [["by node2", "by node2"], 0]);
    for (const stream of streams) assert.ok(stream.takeSilenceMs() < 500);
  });
});

Deno.test("paths: a true direct path stays when a relay departs, also the last one", () => {
  forSeeds(2, (world) => {
    const relays = [10, 40].map((delayMs) => world.add("public", { isRelay: true, delayMs }));
    const [one, other] = [world.add("masquerade"), world.add("double")];
    world.share(one, other);
    world.start();
    const stream = world.stream(one, other, 200);
    world.run(5_000);
    const moves = one.moves + other.moves;
    for (const relay of relays) {
      relay.isRelay = false;
      world.project();
      world.run(70_000);
    }
    assert.deepEqual([wayOf(one, other), one.moves + other.moves], ["direct", moves]);
    assert.ok(stream.takeSilenceMs() < 500);
  });
});

Deno.test("paths: a datagram with any bit changed, cut short or made longer gets no answer, and spoils nothing", () => {
  forSeeds(1, (world) => {
    const tried = new Set<string>();
    world.onDatagram = ({ bytes, from, to }) => {
      if (tried.has(`${bytes[4]} ${bytes.length}`)) return;
      tried.add(`${bytes[4]} ${bytes.length}`);
      for (let bit = 0; bit < 8 * bytes.length; bit++) {
        assertIgnored(
          to,
          bytes.map((byte, at) => at === bit >> 3 ? byte ^ 1 << (bit & 7) : byte),
          from,
        );
      }
      for (let length = 0; length < bytes.length; length++) {
        assertIgnored(to, bytes.slice(0, length), from);
      }
      assertIgnored(to, Uint8Array.of(...bytes, 0), from);
    };
    world.add("public", { isRelay: true });
    world.share(world.add("random"), world.add("random"));
    world.start();
    world.run(1_000);
    assert.equal(tried.size, 6);
    assert.deepEqual(world.unreached(), []);
  });
});

Deno.test("paths: copies that arrive from a stranger's address before the originals move no path there", () => {
  forSeeds(1, (world) => {
    recordedWorld(world);
    world.onDatagram = ({ bytes, to }) => {
      if (world.prng.chance(0.5)) to.receive(bytes, STRANGER);
      for (const { place } of to.kernel.values()) assert.notEqual(place, STRANGER);
    };
    const streams = world.pairs().map(([from, to]) => world.stream(from, to));
    world.run(20_000);
    for (const stream of streams) assert.ok(stream.takeSilenceMs() <= 200);
  });
});

Deno.test("paths: an answer that was held back for 5 s moves nothing", () => {
  forSeeds(1, (world) => {
    const [one, other] = [world.add("public"), world.add("public")];
    world.share(one, other);
    one.lan.delayMs = 2_500;
    world.start();
    world.run(20_000);
    assert.ok(one.receivedBytes > 0);
    assert.deepEqual([one.moves, wayOf(one, other)], [0, "none"]);
  });
});

Deno.test("paths: a relay can neither answer for a peer, nor pass itself off as a direct path", () => {
  forSeeds(1, (world) => {
    const relay = world.add("public", { isRelay: true });
    const [one, other] = [world.add("random"), world.add("random")];
    world.share(one, other);
    const place = `${relay.address}:19998`;
    let lies = 0;
    world.onDatagram = ({ bytes, to }) => {
      const outer = decodeDatagram(bytes);
      if (to !== relay || outer?.message.kind !== "forward") return;
      const { inner, target } = outer.message;
      const [sender, receiver] = [world.hosts[outer.sender - 1], world.hosts[target - 1]];
      assertIgnored(receiver, inner, place);
      const counter = decodeDatagram(inner)?.counter ?? 0;
      const ends = { sender: target, receiver: sender.index, counter: 2 ** 52 };
      const pong = { kind: "pong", flags: 0, via: null, echo: counter, seen: place } as const;
      assertIgnored(
        sender,
        encodeDatagram({ ...ends, message: pong }, relay.keyWith(sender).derive()),
        place,
      );
      lies++;
    };
    world.start();
    world.run(3_000);
    assert.ok(lies > 10);
    assert.deepEqual([wayOf(one, other), one.kernel.get(other.index)?.place], ["by node1", null]);
  });
});
