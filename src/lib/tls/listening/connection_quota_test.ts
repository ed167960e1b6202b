import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { HandClock } from "../../../base/testing/clock.ts";
import type { Listener } from "../mod.ts";
import { clock, eventually, GET, listen, RawClient, TestCluster } from "../testing/cluster.ts";
import { ConnectionQuota } from "./connection_quota.ts";

const cluster = await TestCluster.create();
const manager = await cluster.card("manager");
const worker = await cluster.card("worker");
const PATIENT = { strangerLifetimeMs: 60_000, handshakeTimeoutMs: 60_000, tlsTimeoutMs: 60_000 };

async function connectPlainly({ port }: Listener, localAddress: string) {
  const socket = connect({ host: "127.0.0.1", port, localAddress }).on("error", () => {}).resume();
  await once(socket, "connect");
  return socket;
}

async function assertAnswered(client: RawClient, request = GET): Promise<void> {
  client.send(request);
  assert.match(await client.until("hello"), /^HTTP\/1\.1 200 /);
  await client.close();
}

for (const [stage, firstBytes] of [["waiting", ""], ["handshakes", "\x16"]] as const) {
  Deno.test(`the source with most places loses one, not the oldest connection: ${stage}`, async () => {
    const listener = await listen(cluster, manager.identity, {
      limits: { ...PATIENT, [stage]: 4 },
    });
    const sockets: Awaited<ReturnType<typeof connectPlainly>>[] = [];
    for (const ip of ["127.0.0.2", ...Array(9).fill("127.0.0.3")]) {
      sockets.push(await connectPlainly(listener, ip));
      sockets.at(-1)?.write(firstBytes);
    }
    await eventually(() => sockets.filter(({ destroyed }) => !destroyed).length === 4);
    await assertAnswered(new RawClient(listener, worker.identity, "127.0.0.3"));
    assert.equal(sockets[0]?.destroyed, false);
    for (const socket of sockets) socket.destroy();
    await listener.close();
  });
}

Deno.test("idle strangers give way to a different source, and to a member that recovers at their own address", async () => {
  let greeted = 0;
  const listener = await listen(cluster, manager.identity, {
    limits: { ...PATIENT, strangers: 4 },
    authorize: ({ presentedSpkiHash }) => {
      greeted++;
      return presentedSpkiHash === null ? "stranger" : "recovering";
    },
  });
  const idle = Array.from({ length: 6 }, () => new RawClient(listener, undefined, "127.0.0.2"));
  await eventually(() => idle.filter(({ socket }) => !socket.destroyed).length === 4);
  const joiner = new RawClient(listener, undefined, "127.0.0.3");
  await eventually(() => greeted === 7);
  await assertAnswered(new RawClient(listener, worker.identity, "127.0.0.2"));
  await assertAnswered(joiner);
  for (const client of idle) await client.close();
  await listener.close();
});

Deno.test("strangers of one source get ten handshakes a second", async () => {
  const listener = await listen(cluster, manager.identity, { limits: { handshakeBurst: 1 } });
  const beganMs = performance.now();
  await Promise.all(Array.from({ length: 6 }, () => assertAnswered(new RawClient(listener))));
  assert.ok(performance.now() - beganMs > 490);
  await listener.close();
});

Deno.test("a first message in pieces is not lost while its connection waits for a turn", async () => {
  const listener = await listen(cluster, manager.identity, { limits: { handshakeBurst: 1 } });
  const relay = createServer(async (near) => {
    const far = connect({ host: "127.0.0.1", port: listener.port, noDelay: true });
    far.on("error", () => {}).on("close", () => near.destroy()).pipe(
      near.on("error", () => {}).on("close", () => far.destroy()),
    );
    await once(near, "readable");
    for (let piece = 0; piece < 5; piece++) {
      far.write(near.read(20));
      await pause(30);
    }
    near.on("data", (part) => far.write(part)).on("end", () => near.destroy());
  }).listen(0, "127.0.0.1");
  await once(relay, "listening");
  const address = relay.address();
  assert.ok(typeof address === "object" && address !== null);
  await Promise.all([1, 2, 3].map(() => assertAnswered(new RawClient(address))));
  await once(relay.close(), "close");
  await listener.close();
});

Deno.test("a member's large bodies are handled two a second, on however many connections", async () => {
  const listener = await listen(cluster, manager.identity, { limits: { memberBodyBytes: 4 } });
  const post = "POST /x HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nfull";
  const beganMs = performance.now();
  await Promise.all(
    [1, 2, 3, 4, 5].map((host) =>
      assertAnswered(new RawClient(listener, worker.identity, `127.0.0.${host}`), post)
    ),
  );
  assert.ok(performance.now() - beganMs > 490);
  await listener.close();
});

Deno.test("members behind one router do not wait for the turns of strangers", async () => {
  const listener = await listen(cluster, manager.identity, {
    limits: { ...PATIENT, handshakeBurst: 2 },
    // No turn ever comes by time.
    clock: { ...clock, monotonicMs: () => 0, schedule: () => () => {} },
  });
  const clients = Array.from(
    { length: 30 },
    () => new RawClient(listener, worker.identity, "127.0.0.2"),
  );
  await Promise.all(clients.map((client) => assertAnswered(client)));
  await listener.close();
});

Deno.test("all members may come at once: none loses its place to another", async () => {
  const listener = await listen(cluster, manager.identity, {
    limits: { ...PATIENT, waiting: 2, handshakes: 2 },
    memberCount: () => 40,
  });
  const clients = Array.from(
    { length: 40 },
    (_, number) => new RawClient(listener, worker.identity, `127.0.1.${number + 1}`),
  );
  await Promise.all(clients.map((client) => assertAnswered(client)));
  await listener.close();
});

Deno.test("new roots end all connections of the old one, and verify only some of them in one turn", async () => {
  let asked = 0;
  const listener = await listen(cluster, manager.identity, {
    limits: { ...PATIENT, connectionsPerMember: 100 },
    authorize: () => (asked++, "member"),
  });
  const clients = Array.from({ length: 70 }, () => new RawClient(listener, worker.identity));
  await eventually(() => asked === 70);
  listener.recheck();
  assert.equal(asked, 70 + 64);
  listener.setTrust((await TestCluster.create()).trust);
  await eventually(() => clients.every(({ socket }) => socket.destroyed));
  await listener.close();
});

Deno.test("a source loses its priority after 16 handshakes that prove nothing, and a member's source does not", async () => {
  const quota = new ConnectionQuota({
    limits: { ...PATIENT, waiting: 999, handshakes: 999, strangers: 999, handshakeBurst: 999 },
    clock: new HandClock(),
    isMemberAddress: () => false,
    isManagerAddress: () => false,
    memberCount: () => 0,
  });
  const [FLOOD, MEMBER] = ["192.0.2.66", "192.0.2.2"];
  const started = [];
  const arrive = (remoteAddress, remotePort) => {
    const fields = { remoteAddress, remotePort, readableLength: 1 };
    const socket = Object.assign(new EventEmitter(), fields);
    quota.accept(socket, () => {
      started.push(remoteAddress);
      if (remoteAddress === MEMBER) quota.noteMember(socket);
    });
    socket.emit("readable");
  };
  for (const source of [FLOOD, MEMBER]) for (let port = 1; port <= 16; port++) arrive(source, port);
  await eventually(() => started.length === 32);
  // The first eight use up this turn of the event loop. Of the rest, the newest would go first.
  for (let port = 17; port <= 24; port++) arrive(FLOOD, port);
  arrive(MEMBER, 17);
  for (let port = 25; port <= 64; port++) arrive(FLOOD, port);
  await eventually(() => started.length === 81);
  assert(
    started.lastIndexOf(MEMBER) <= 40,
    "the member overtakes every waiting handshake of the flood",
  );
});
