import assert from "node:assert/strict";
import type { Frame, Id } from "../../../base/mod.ts";
import { HandClock } from "../../../base/testing/clock.ts";
import type { Projection } from "../../../model/mod.ts";
import { StreamFrame } from "../../../protocol/mod.ts";
import { NOTHING_INSTALLED, project } from "../../state/mod.ts";
import { commit, reportOf, type TestMember, TestPlane } from "../testing/plane.ts";
import { TestReader, wholeOf } from "../testing/reader.ts";
import { NodeStreams } from "./node_streams.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

async function setUp(clock = new HandClock()) {
  const cluster = await TestPlane.found({ clock });
  const member = await cluster.member("worker");
  const network = await cluster.network("shop");
  const acknowledge = (received: string | null) =>
    cluster.plane.leader().report(member.id, reportOf(member.facts, { received }));
  const isConnected = async () => (await cluster.plane.leader().read()).liveness(member.id).alive;
  return { cluster, clock, member, network, acknowledge, isConnected };
}

function addresses(projection: Projection): number {
  return projection.networks.flatMap(({ endpoints }) => endpoints).length;
}

async function endpoints(cluster: TestPlane, network: Id, { id }: TestMember, count: number) {
  for (let made = 0; made < count; made++) await cluster.endpoint(network, id);
}

Deno.test("one projection is outstanding at a time, and the latest wins", sanitized, async () => {
  const { cluster, member, network, acknowledge } = await setUp();
  await using _ = cluster;
  const stream = await TestReader.open(cluster, member.id);
  const first = await stream.projection();
  assert.equal(addresses(first), 0);
  await endpoints(cluster, network.id, member, 3);
  assert(await stream.isQuiet());
  // Only the digest of this projection opens the window.
  await acknowledge(null);
  await acknowledge("another");
  assert(await stream.isQuiet());
  await acknowledge(first.digest);
  const second = await stream.projection();
  assert.equal(addresses(second), 3);
  await acknowledge(second.digest);
  assert(await stream.isQuiet());
});

Deno.test(
  "a change is sent at once when the window is open, and only to the nodes that it concerns",
  sanitized,
  async () => {
    const { cluster, member, network, acknowledge } = await setUp();
    await using _ = cluster;
    const other = await cluster.member("other");
    const [stream, others] = [
      await TestReader.open(cluster, member.id),
      await TestReader.open(cluster, other.id),
    ];
    await acknowledge((await stream.projection()).digest);
    const { digest: received } = await others.projection();
    await cluster.plane.leader().report(other.id, reportOf(other.facts, { received }));
    await cluster.endpoint(network.id, member.id);
    assert.equal(addresses(await stream.projection()), 1);
    assert(await others.isQuiet());
    await cluster.network("more");
    assert.deepEqual((await others.projection()).subnets, ["10.64.0.0/23"]);
  },
);

Deno.test(
  "heartbeats come every two seconds, but never behind something unread",
  sanitized,
  async () => {
    const { cluster, clock, member } = await setUp();
    await using _ = cluster;
    const stream = await TestReader.open(cluster, member.id);
    // The projection has not been read: no heartbeat is added in 20 s.
    clock.pass(20_000);
    await stream.projection();
    assert(await stream.isQuiet());
    clock.pass(2_000);
    const heartbeat = await stream.next();
    assert.equal(heartbeat?.kind, StreamFrame.heartbeat);
    assert.equal(heartbeat?.header.stateTimeMs, clock.nowMs());
  },
);

Deno.test(
  "acknowledging the last projection of two streams opens the windows of both, even if its stream has ended",
  sanitized,
  async () => {
    const { cluster, member, network, acknowledge } = await setUp();
    await using _ = cluster;
    const old = await TestReader.open(cluster, member.id);
    const first = await old.projection();
    await acknowledge(first.digest);
    const fresh = await TestReader.open(cluster, member.id);
    await cluster.endpoint(network.id, member.id);
    // The fresh stream has an unacknowledged projection, so only the old one can send the change.
    assert.equal((await fresh.projection()).digest, first.digest);
    const second = await old.projection();
    old.goAway();
    await acknowledge(second.digest);
    assert.equal((await fresh.projection()).digest, second.digest);
    await acknowledge(second.digest);
    await cluster.endpoint(network.id, member.id);
    assert.equal(addresses(await fresh.projection()), 2);
  },
);

Deno.test("nothing piles up for a node that acknowledges and never reads", sanitized, async () => {
  const { cluster, member, network, acknowledge } = await setUp();
  await using _ = cluster;
  const stream = await TestReader.open(cluster, member.id);
  const { digest } = await stream.projection();
  await acknowledge(digest);
  const seen = await TestReader.open(cluster, member.id);
  for (let times = 0; times < 5; times++) {
    await cluster.endpoint(network.id, member.id);
    await acknowledge((await seen.projection()).digest);
  }
  // Only the first of five waits in the stream. The newest follows when that has been read.
  assert.equal(addresses(await stream.projection()), 1);
  assert.equal(addresses(await stream.projection()), 5);
});

Deno.test("a node that does not acknowledge for half a minute is cut off", sanitized, async () => {
  const { cluster, clock, member, acknowledge, isConnected } = await setUp();
  await using _ = cluster;
  const stream = await TestReader.open(cluster, member.id);
  clock.pass(29_999);
  await acknowledge("something else");
  assert(await isConnected());
  clock.pass(1);
  assert(!await isConnected());
  await stream.projection();
  let last: Frame | null;
  do last = await stream.next(); while (last !== null);
  assert.equal(clock.timers, 0);
});

Deno.test("a stream stays open as long as its node reports", sanitized, async () => {
  const { cluster, clock, member, acknowledge, isConnected } = await setUp();
  await using _ = cluster;
  const stream = await TestReader.open(cluster, member.id);
  const { digest } = await stream.projection();
  for (let times = 0; times < 30; times++) {
    await acknowledge(digest);
    clock.pass(3_000);
  }
  assert(await isConnected());
});

Deno.test(
  "a node has at most two streams, while one replaces the other",
  sanitized,
  async () => {
    const { cluster, clock, member, network, acknowledge, isConnected } = await setUp();
    await using _ = cluster;
    const old = await TestReader.open(cluster, member.id);
    const { digest } = await old.projection();
    await acknowledge(digest);
    const fresh = await TestReader.open(cluster, member.id);
    assert.equal((await fresh.projection()).digest, digest);
    await acknowledge(digest);
    await cluster.endpoint(network.id, member.id);
    assert.equal(addresses(await old.projection()), 1);
    assert.equal(addresses(await fresh.projection()), 1);
    old.goAway();
    assert.equal(await old.next(), null);
    assert(await isConnected());
    const [third, fourth] = [
      await TestReader.open(cluster, member.id),
      await TestReader.open(cluster, member.id),
    ];
    assert.equal(await fresh.next(), null);
    for (const stream of [third, fourth]) stream.goAway();
    assert(!await isConnected());
    assert.equal(clock.timers, 0);
  },
);

Deno.test("the stream of a removed or disconnected node ends", sanitized, async () => {
  const { cluster, clock, member } = await setUp();
  await using _ = cluster;
  const gone = await cluster.plane.leader().openStream(member.id, AbortSignal.abort());
  for await (const _ of gone) assert.fail("nothing comes");
  const stream = await TestReader.open(cluster, member.id);
  await stream.projection();
  await commit(cluster.plane, cluster.manager, {
    kind: "node.remove",
    body: { id: member.id },
  });
  assert.equal(await stream.next(), null);
  assert.equal(clock.timers, 0);
});

Deno.test("a projection longer than a frame comes in parts", sanitized, async () => {
  const { cluster, member, network, acknowledge } = await setUp();
  await using _ = cluster;
  // Edits would be shorter than a frame.
  const stream = await TestReader.open(cluster, member.id, "older");
  await acknowledge((await stream.projection()).digest);
  const name = (index: number) => `${"n".repeat(50)}-${index}`;
  // The first projection is small. All changes before its acknowledgement make one large projection.
  for (let batch = 0; batch < 40; batch++) {
    const endpoints = Array.from({ length: 5 }, (_, index) => ({
      id: cluster.plane.newId(),
      networkId: network.id,
      nodeId: member.id,
      name: name(batch * 5 + index),
    }));
    await commit(cluster.plane, cluster.manager, {
      kind: "endpoints.create",
      body: { endpoints },
    });
  }
  const networks = await Promise.all(Array.from({ length: 12 }, (_, index) => {
    return cluster.network(`net-${index}`);
  }));
  for (const { id } of networks) {
    for (let batch = 0; batch < 4; batch++) {
      const endpoints = Array.from({ length: 60 }, (_, index) => ({
        id: cluster.plane.newId(),
        networkId: id,
        nodeId: member.id,
        name: name(batch * 60 + index),
      }));
      await commit(cluster.plane, cluster.manager, {
        kind: "endpoints.create",
        body: { endpoints },
      });
    }
  }
  await acknowledge((await stream.projection()).digest);
  const frame = await stream.next();
  assert(frame !== null && Number(frame.header.parts) > 1);
  stream.frames.unshift(frame);
  assert.equal(addresses(await stream.projection()), 200 + 12 * 240);
});

Deno.test("a node that has a projection gets only what has changed in it", sanitized, async () => {
  const { cluster, member, network, acknowledge } = await setUp();
  await using _ = cluster;
  // Lists are cut after ids with an `a` at this place: by chance, a piece could have half of the endpoints.
  const ids = Array.from({ length: 200 }, () => cluster.plane.newId()).sort()
    .map((id, place) => `${id.slice(0, 12)}${place % 16 === 15 ? "a" : "c"}${id.slice(13)}`);
  const made = ids.map((id) => ({ id, networkId: network.id, nodeId: member.id }));
  for (let start = 0; start < made.length; start += 50) {
    await commit(cluster.plane, cluster.manager, {
      kind: "endpoints.create",
      body: { endpoints: made.slice(start, start + 50) },
    });
  }
  const stream = await TestReader.open(cluster, member.id);
  const next = async () => {
    const frame = await stream.next();
    assert(frame !== null);
    stream.frames.unshift(frame);
    return { bytes: frame.body.length, projection: await stream.projection() };
  };
  const first = await next();
  await acknowledge(first.projection.digest);
  await endpoints(cluster, network.id, member, 1);
  const second = await next();
  assert.equal(addresses(second.projection), 201);
  assert(second.bytes < first.bytes / 3, `${second.bytes} of ${first.bytes} bytes`);
  // A new stream begins without pieces, so it gets all of them.
  const other = await TestReader.open(cluster, member.id);
  assert.deepEqual(await other.projection(), second.projection);
});

Deno.test(
  "a node learns of changed managers even if nothing else has changed",
  sanitized,
  async () => {
    const { cluster, member, acknowledge } = await setUp();
    await using _ = cluster;
    const stream = await TestReader.open(cluster, member.id);
    const { digest } = await stream.projection();
    await acknowledge(digest);
    const second = await cluster.member("second", "manager");
    const frame = await stream.next();
    assert.equal(frame?.header.digest, digest);
    const { managers } = frame?.header ?? {};
    assert(Array.isArray(managers));
    assert.deepEqual(
      managers.map((one) => one.id).sort(),
      [
        cluster.founded.nodeId,
        second.id,
      ].sort(),
    );
  },
);

Deno.test(
  "while many nodes are refreshed, other work goes on, and a waiting node gets all changes at once",
  sanitized,
  async () => {
    const { cluster, network } = await setUp();
    await using _ = cluster;
    const members: TestMember[] = [];
    for (const name of ["a", "b", "c", "d", "e"]) members.push(await cluster.member(name));
    const clock = new HandClock();
    const sent: string[] = [];
    const streams = new NodeStreams({
      clock,
      state: () => cluster.plane.state,
      stateTimeMs: () => clock.nowMs(),
      installed: () => NOTHING_INSTALLED,
      serving: () => new Set(),
      onSent: (nodeId, projection) => {
        const place = members.findIndex(({ id }) => id === nodeId);
        sent.push(`${place}: ${addresses(wholeOf(projection))}`);
        // Making a projection takes 5 ms.
        clock.pass(5);
      },
    });
    const stop = new AbortController();
    const read = members.map(({ id }) => new Response(streams.open(id, stop.signal)).arrayBuffer());
    const hear = () => {
      for (const { id } of members) {
        streams.heard(id, project(cluster.plane.state, id, NOTHING_INSTALLED)?.digest ?? null);
      }
    };
    hear();
    sent.length = 0;
    for (const { id } of members) await cluster.endpoint(network.id, id);
    const all = streams.refresh(members.map(({ id }) => id));
    await new Promise((resolve) => setTimeout(resolve, 0));
    assert.deepEqual(sent, ["0: 5", "1: 5"]);
    await cluster.endpoint(network.id, members[4]?.id ?? "");
    assert.equal(streams.refresh(members.map(({ id }) => id)), all);
    for (let turn = 0; turn < 2; turn++) {
      clock.pass(0);
      await new Promise((resolve) => setTimeout(resolve, 0));
    }
    await all;
    assert.deepEqual(sent, ["0: 5", "1: 5", "2: 6", "3: 6", "4: 6"]);
    stop.abort();
    await Promise.all(read);
  },
);

Deno.test("a host that is slow to acknowledge rests from other hosts' endpoints, and from nothing else", async () => {
  const { cluster, clock, member, network, acknowledge } = await setUp();
  await using _ = cluster;
  const other = await cluster.member("other");
  await cluster.endpoint(network.id, member.id);
  const last = await cluster.endpoint(network.id, other.id);
  const stream = await TestReader.open(cluster, member.id);
  await acknowledge((await stream.projection()).digest);
  const takeWithin = async (ms: number) => {
    const projection = await stream.projection();
    clock.pass(ms);
    await acknowledge(projection.digest);
    return addresses(projection);
  };
  const drop = (...ids: Id[]) =>
    commit(cluster.plane, cluster.manager, { kind: "endpoints.delete", body: { ids } });
  const first = await cluster.endpoint(network.id, other.id);
  assert.equal(await takeWithin(40), 3);
  const second = await cluster.endpoint(network.id, other.id);
  assert.equal(await takeWithin(300), 4, "a quick host does not rest");
  const replicas = [];
  while (replicas.length < 2) {
    replicas.push(await cluster.endpoint(network.id, other.id, undefined, { aliases: ["api"] }));
  }
  await drop(first);
  assert(await stream.isQuiet());
  clock.pass(500);
  assert.equal(await takeWithin(200), 5, "it gets all changes at once");
  await cluster.endpoint(network.id, member.id);
  assert.equal(await takeWithin(200), 6, "its own start");
  await drop(replicas[0]);
  assert.equal(await takeWithin(200), 5, "the end of a replica");
  await drop(second, last, replicas[1]);
  assert.equal(await takeWithin(0), 2, "the other host has left the network");
  await cluster.endpoint(network.id, other.id);
  assert.equal(await takeWithin(0), 3, "one of the first hosts of the network");
});

Deno.test("the leader rests after a costly round, but not from an urgent change", async () => {
  const { cluster, member } = await setUp();
  await using _ = cluster;
  const clock = new HandClock();
  let made = 0;
  const streams = new NodeStreams({
    clock,
    state: () => cluster.plane.state,
    stateTimeMs: () => 0,
    installed: () => NOTHING_INSTALLED,
    serving: () => new Set(),
    onMade: () => made++,
    onSent() {},
  });
  const reader = streams.open(member.id, new AbortController().signal).getReader();
  await reader.read();
  streams.heard(
    member.id,
    project(cluster.plane.state, member.id, NOTHING_INSTALLED, new Set()).digest,
  );
  const all = new Set([member.id, ...Array.from({ length: 100 }, (_, at) => `host${at}`)]);
  for (let round = 0; round < 3; round++) await streams.refresh(all, all);
  assert.equal(made, 2, "the first projection, and one round");
  await streams.refresh([member.id]);
  assert.equal(made, 3);
  clock.pass(200);
  assert.equal(made, 4, "one round for all that has waited");
  streams.close();
});

Deno.test("a slow projection of the host's own start earns no rest", async () => {
  const { cluster, clock, member, network, acknowledge } = await setUp();
  await using _ = cluster;
  const other = await cluster.member("other");
  const stream = await TestReader.open(cluster, member.id);
  await acknowledge((await stream.projection()).digest);
  await cluster.endpoint(network.id, member.id);
  const { digest } = await stream.projection();
  clock.pass(900);
  await acknowledge(digest);
  await cluster.endpoint(network.id, other.id);
  assert.equal(addresses(await stream.projection()), 2);
});

Deno.test("a node on a slow line keeps its stream for longer", sanitized, async () => {
  const { cluster, clock, member, acknowledge, isConnected } = await setUp();
  await using _ = cluster;
  const { digest: received } = await (await TestReader.open(cluster, member.id)).projection();
  await cluster.plane.leader().report(
    member.id,
    reportOf(member.facts, { received, slackMs: 20_000 }),
  );
  clock.pass(49_000);
  await acknowledge(received);
  assert(await isConnected());
});

Deno.test("a distant host gets new endpoints at once, unless it is also slow", async () => {
  const { cluster, clock, member, network, acknowledge } = await setUp();
  await using _ = cluster;
  const other = await cluster.member("other");
  for (const { id } of [member, other]) await cluster.endpoint(network.id, id);
  const stream = await TestReader.open(cluster, member.id);
  await acknowledge((await stream.projection()).digest);
  for (const ms of [220, 420, 220, 700]) {
    await cluster.endpoint(network.id, other.id);
    const { digest: received } = await stream.projection();
    clock.pass(ms);
    const report = reportOf(member.facts, { received, roundTripMs: 200 });
    await cluster.plane.leader().report(member.id, report);
  }
  await cluster.endpoint(network.id, other.id);
  assert(await stream.isQuiet());
});
