import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import {
  clock,
  eventually,
  GET,
  handClock,
  listen,
  RawClient,
  TestCluster,
} from "../testing/cluster.ts";
import { limitsForOpenFiles } from "./limits.ts";

const cluster = await TestCluster.create();
const manager = await cluster.card("manager");
const operator = await cluster.card("operator");
/** No timer of the listener fires, and no turn comes by time. */
const stopped = { ...clock, monotonicMs: () => 0, schedule: () => () => {} };

Deno.test("an operator's burst is served, although it is longer than a source's queue for handshakes", async () => {
  const listener = await listen(cluster, manager.identity, {
    limits: { handshakeBurst: 2, handshakeTimeoutMs: 300, connectionsPerMember: 4 },
    clock: stopped,
  });
  const clients = Array.from({ length: 40 }, () => new RawClient(listener, operator.identity));
  for (const client of clients) client.send(GET);
  const answers = await Promise.all(clients.map((client) => client.until("hello")));
  assert.equal(answers.filter((answer) => /^connection: close/im.test(answer)).length, 36);
  for (const client of clients) await client.close();
  await listener.close();
});

Deno.test("beyond its served connections, an operator gets 429 with Retry-After, and nothing is done", async () => {
  let [greeted, handled] = [0, 0];
  const listener = await listen(cluster, manager.identity, {
    limits: {
      connectionsPerMember: 1,
      singleUseConnections: 2,
      busyConnections: 1,
      strangerBodyBytes: 2,
    },
    clock: stopped,
    authorize: () => (greeted++, "member"),
    handle: () => (handled++, new Response("hello")),
  });
  const clients = [];
  for (const count of [1, 2, 3, 4, 5]) {
    clients.push(new RawClient(listener, operator.identity));
    await eventually(() => greeted === count);
  }
  const [, small, large, busy, closed] = clients;
  assert.equal(await closed.rest(), "");
  small.send(GET);
  large.send("POST /x HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nlarge");
  busy.send(GET);
  assert.match(await small.rest(), /^HTTP\/1\.1 200 /);
  for (const client of [large, busy]) {
    assert.match(await client.rest(), /^HTTP\/1\.1 429 .*^retry-after: 1\r$.*"code":"busy"/ims);
  }
  assert.equal(handled, 1);
  for (const client of clients) await client.close();
  await listener.close();
});

Deno.test("the backlog of a source that proves nothing is closed when its time is up", async () => {
  const hand = handClock();
  const listener = await listen(cluster, manager.identity, {
    limits: { handshakeBurst: 1, handshakeTimeoutMs: 50, tlsTimeoutMs: 60_000 },
    clock: hand.clock,
  });
  const sockets = [];
  for (let n = 0; n < 6; n++) {
    sockets.push(
      connect({ host: "127.0.0.1", port: listener.port }).on("error", () => {}).resume(),
    );
    await once(sockets[n], "connect");
    sockets[n].write("\x16");
  }
  // One has its turn. The others share the timer of their backlog.
  const other = new RawClient(listener, operator.identity, "127.0.0.2");
  other.send(GET);
  await other.until("hello");
  assert.equal(sockets.filter(({ destroyed }) => destroyed).length, 0);
  await eventually(
    () => (hand.pass(50), sockets.filter(({ destroyed }) => destroyed).length === 5),
  );
  for (const socket of sockets) socket.destroy();
  await other.close();
  await listener.close();
});

Deno.test("connections from an operator's address may wait longer than others, but not forever", async () => {
  const hand = handClock();
  const listener = await listen(cluster, manager.identity, { clock: hand.clock });
  const [own, other] = ["127.0.0.2", "127.0.0.3"].map((localAddress) =>
    connect({ host: "127.0.0.1", port: listener.port, localAddress }).on("error", () => {}).resume()
  );
  await Promise.all([once(own, "connect"), once(other, "connect")]);
  const ask = async () => {
    const client = new RawClient(listener, operator.identity, "127.0.0.2");
    client.send(GET);
    await client.until("hello");
    await client.close();
  };
  await ask();
  // Each call is a round trip, so a closed connection is noticed before more time passes.
  while (!other.destroyed) {
    hand.pass(1);
    await ask();
  }
  assert.equal(own.destroyed, false);
  await eventually(() => (hand.pass(5000), own.destroyed));
  await listener.close();
});

Deno.test("with few descriptors, strangers and one operator together leave some free", () => {
  const { waiting, singleUseConnections, busyConnections } = limitsForOpenFiles(1024);
  assert.ok(waiting + singleUseConnections + busyConnections <= 512);
  assert.equal(limitsForOpenFiles(524_288).waiting, 1024);
});
