// needs: root
import assert from "node:assert/strict";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { createServer as createTlsServer, type TLSSocket } from "node:tls";
import { encodeUtf8 } from "../../../base/mod.ts";
import {
  Dialer,
  type DialRequest,
  fetchRootUnverified,
  TlsDialError,
  type TlsDialErrorCode,
} from "../mod.ts";
import {
  type Card,
  clock,
  DAY_MS,
  eventually,
  handClock,
  listen,
  TestCluster,
} from "../testing/cluster.ts";

const cluster = await TestCluster.create();
const manager = await cluster.card("manager");
const worker = await cluster.card("worker");
const GET_X = { method: "GET", path: "/x" } as const;

function test(name: string, fn: () => Promise<void>): void {
  Deno.test({ name, fn, sanitizeOps: true, sanitizeResources: true });
}

function dial(card: Card | null = worker, trust = cluster.trust): Dialer {
  return new Dialer({ identity: card?.identity ?? null, trust, clock });
}

async function failsWith(code: TlsDialErrorCode, promise: Promise<unknown>): Promise<TlsDialError> {
  const error = await promise.then(() => assert.fail(`expected ${code}`), (error) => error);
  assert.ok(error instanceof TlsDialError, String(error));
  assert.equal(error.code, code, error.message);
  return error;
}

/** A TLS server that records everything it receives, and always gives the same answer. */
async function recordingServer(card: Card, statusLine = "200 OK") {
  const received: Uint8Array[] = [];
  const sockets = new Set<TLSSocket>();
  const resumed: boolean[] = [];
  const server = createTlsServer({
    key: card.identity.privateKeyPem,
    cert: card.identity.certificatePem,
    requestCert: true,
    rejectUnauthorized: false,
  }, (socket) => {
    sockets.add(socket);
    resumed.push(socket.isSessionReused());
    socket.on("data", (part: Uint8Array) => {
      received.push(part);
      socket.end(`HTTP/1.1 ${statusLine}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`);
    });
    socket.on("error", () => {});
  });
  server.on("tlsClientError", (_error, socket) => socket.destroy());
  const port = await listening(server);
  const close = async () => {
    for (const socket of sockets) socket.destroy();
    await new Promise<void>((resolve) => server.close(() => resolve()));
  };
  return { address: `127.0.0.1:${port}`, received, resumed, close };
}

async function listening(server: ReturnType<typeof createTcpServer>): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", () => resolve()));
  return (server.address() as AddressInfo).port;
}

const impostor = await cluster.impostor();
const FORGED_SERVERS: [string, TlsDialErrorCode, Card][] = [
  ["self-signed", "peer-rejected", await cluster.selfSigned()],
  ["of a root with the same name", "peer-rejected", await impostor.card("manager")],
  ["of a different cluster", "peer-rejected", await (await TestCluster.create()).card("manager")],
  ["X.509 version 1", "peer-rejected", await cluster.versionOne()],
  ["with a malformed usage", "peer-rejected", await cluster.malformedUsage()],
  ["a worker's", "not-a-manager", await cluster.card("worker")],
  ["an operator's", "not-a-manager", await cluster.card("operator")],
  [
    "expired",
    "clock",
    await cluster.card("manager", { nowMs: Date.now() - 2 * DAY_MS, lifetimeMs: DAY_MS }),
  ],
  ["not yet valid", "clock", await cluster.card("manager", { nowMs: Date.now() + DAY_MS })],
];

for (const [what, code, card] of FORGED_SERVERS) {
  test(`a server whose certificate is ${what} gets no byte of a request`, async () => {
    const server = await recordingServer(card);
    for (const dialer of [dial(), dial(null)]) {
      const { address } = server;
      const error = await failsWith(code, dialer.request({ address, ...GET_X }));
      assert.match(error.message, /^Cannot (trust|talk to) 127\.0\.0\.1:\d+: .+/);
      await failsWith(code, dialer.openStream({ address, ...GET_X }));
      dialer.closeAll();
    }
    assert.equal(server.received.length, 0);
    await server.close();
  });
}

test("a manager's server gets the request, and sessions are never resumed", async () => {
  const server = await recordingServer(manager);
  const dialer = dial();
  for (let count = 0; count < 3; count++) {
    const { address } = server;
    const { status } = await dialer.request({ address, ...GET_X, freshConnection: count > 1 });
    assert.equal(status, 200);
  }
  assert.equal(server.received.length, 3);
  assert.deepEqual(server.resumed, [false, false, false]);
  dialer.closeAll();
  await server.close();
});

test("the time of the TCP handshake leaves out the delays that follow it", async () => {
  const server = await recordingServer(manager);
  let nowMs = 0;
  const dialer = new Dialer({
    identity: worker.identity,
    trust: cluster.trust,
    // Each reading takes a millisecond, so every measured interval is positive.
    clock: { ...clock, monotonicMs: () => nowMs++ },
    screen: () => Promise.resolve(null).finally(() => nowMs += 2_000),
  });
  const { connectMs } = await dialer.request({ address: server.address, ...GET_X });
  assert.ok(nowMs > 2_000);
  assert.ok(connectMs > 0 && connectMs < 2_000, `connectMs is ${connectMs}`);
  dialer.closeAll();
  await server.close();
});

test("each reason for a missing answer has its own code", async () => {
  const dialer = dial();
  const silent = createTcpServer((socket) => void socket.on("error", () => {}).resume());
  const closing = createTcpServer((socket) => socket.destroy());
  const plain = createTcpServer((socket) =>
    void socket.resume().end("HTTP/1.1 400 Bad Request\r\n\r\n")
  );
  const [silentPort, closingPort, plainPort] = [
    await listening(silent),
    await listening(closing),
    await listening(plain),
  ];
  const to = (port: number) => ({ address: `127.0.0.1:${port}`, ...GET_X });
  await failsWith("timeout", dialer.request({ ...to(silentPort), timeoutMs: 50 }));
  await failsWith("timeout", dialer.openStream({ ...to(silentPort), timeoutMs: 50 }));
  await failsWith("closed", dialer.request(to(closingPort)));
  await failsWith("protocol", dialer.request(to(plainPort)));
  const gibberish = createTlsServer({
    key: manager.identity.privateKeyPem,
    cert: manager.identity.certificatePem,
  }, (socket) => void socket.resume().on("error", () => {}).end("not HTTP\r\n\r\n"));
  await failsWith("protocol", dialer.request(to(await listening(gibberish))));
  dialer.closeAll();
  for (const server of [silent, closing, plain, gibberish]) {
    await new Promise<void>((resolve) => server.close(() => resolve()));
  }
  await failsWith("connection-refused", dialer.request(to(closingPort)));
  // The kernel makes no TCP connection to a broadcast address, so nothing leaves this host.
  await failsWith("unreachable", dialer.request({ ...to(7443), address: "255.255.255.255:7443" }));
  dialer.closeAll();
});

test("only a stalled or cut handshake points to a firewall that drops post-quantum TLS", async () => {
  const accepted = [];
  const stalling = createTcpServer((socket) =>
    socket.on("error", () => {}).once("data", () => accepted.push(socket))
  );
  const identity = { key: manager.identity.privateKeyPem, cert: manager.identity.certificatePem };
  const busy = createTlsServer(
    identity,
    (socket) => socket.on("error", () => {}).once("data", () => accepted.push(socket)),
  );
  for (const server of [stalling, busy]) {
    const address = `127.0.0.1:${await listening(server)}`;
    for (const code of ["timeout", "closed"]) {
      const hand = handClock();
      const dialer = new Dialer({
        identity: worker.identity,
        trust: cluster.trust,
        clock: hand.clock,
      });
      const errors = Promise.all([
        failsWith(code, dialer.request({ address, ...GET_X, timeoutMs: 1000 })),
        failsWith(code, fetchRootUnverified({ address, timeoutMs: 1000, clock: hand.clock })),
      ]);
      await eventually(() => accepted.length === 2);
      if (code === "timeout") { for (let step = 0; step < 4; step++) hand.pass(250); }
      else for (const socket of accepted) socket.destroy();
      for (const { message } of await errors) {
        assert.equal(/TLS handshake.*post-quantum/.test(message), server === stalling, message);
      }
      for (const socket of accepted.splice(0)) socket.destroy();
      dialer.closeAll();
    }
    await new Promise<void>((resolve) => server.close(() => resolve()));
  }
});

test("the answer 408 counts as no answer", async () => {
  const server = await recordingServer(manager, "408 Request Timeout");
  const { address } = server;
  const dialer = dial();
  for (
    const asked of [
      dialer.request({ address, ...GET_X }),
      dialer.openStream({ address, ...GET_X }),
      dialer.openUpgrade({ address, path: "/x", protocol: "x" }),
    ]
  ) {
    const { message } = await failsWith("closed", asked);
    assert.match(message, /timed out before it received the whole request/);
  }
  dialer.closeAll();
  await server.close();
});

test("a request that is aborted or takes too long ends with the reason", async () => {
  const listener = await listen(cluster, manager.identity, {
    handle: () => new Promise(() => {}),
  });
  const dialer = dial();
  const { address } = listener;
  const controller = new AbortController();
  const given = dialer.request({ address, ...GET_X, signal: controller.signal });
  controller.abort(new Error("no longer wanted"));
  await assert.rejects(given, /no longer wanted/);
  await assert.rejects(
    dialer.request({ address, ...GET_X, signal: controller.signal }),
    /no longer wanted/,
  );
  await failsWith("timeout", dialer.request({ address, ...GET_X, timeoutMs: 50 }));
  dialer.closeAll();
  await listener.close();
});

test("a request is sent only once, also on a reused connection", async () => {
  const received: string[] = [];
  const listener = await listen(cluster, manager.identity, {
    handle: async (request) => {
      const text = await request.text();
      received.push(text);
      if (text !== "answered") await new Promise(() => {});
      return new Response();
    },
  });
  const hand = handClock();
  const dialer = new Dialer({ identity: worker.identity, trust: cluster.trust, clock: hand.clock });
  const post = (text: string, more: Partial<DialRequest> = {}) => {
    const body = encodeUtf8(text);
    return dialer.request({ address: listener.address, method: "POST", path: "/x", body, ...more });
  };
  await post("answered");
  const late = failsWith("timeout", post("too late"));
  await eventually(() => received.length === 2);
  for (let step = 0; step < 4; step++) hand.pass(2_500);
  await late;
  await post("answered");
  const cut = failsWith("closed", post("cut off"));
  await eventually(() => received.length === 4);
  listener.closePeer(worker.id);
  await cut;
  await post("answered");
  await post("answered", { freshConnection: true });
  assert.deepEqual(received, [
    "answered",
    "too late",
    "answered",
    "cut off",
    "answered",
    "answered",
  ]);
  dialer.closeAll();
  await listener.close();
});

test("an answer that is too large is refused", async () => {
  const listener = await listen(cluster, manager.identity, {
    handle: (request) => new Response("x".repeat(Number(new URL(request.url).search.slice(1)))),
  });
  const dialer = dial();
  const to = { address: listener.address, method: "GET", maxResponseBytes: 100 };
  assert.equal((await dialer.request({ ...to, path: "/?100" })).body.length, 100);
  await failsWith("response-too-large", dialer.request({ ...to, path: "/?101" }));
  await failsWith("response-too-large", dialer.request({ ...to, path: "/?100000" }));
  dialer.closeAll();
  await listener.close();
});

test("if the server refuses our certificate, the error says that it closed the connection", async () => {
  const stray = await impostor.card("worker");
  const listener = await listen(cluster, manager.identity);
  const dialer = dial(stray);
  await failsWith("closed", dialer.request({ address: listener.address, ...GET_X }));
  dialer.closeAll();
  await listener.close();
});

test("connections are reused, unless a request asks for a new one", async () => {
  const ends = new Set<string>();
  const listener = await listen(cluster, manager.identity, {
    handle: (_request, peer) => new Response(String(ends.add(peer.address).size)),
  });
  const dialer = dial();
  const ask = (freshConnection: boolean) =>
    dialer.request({ address: listener.address, ...GET_X, freshConnection });
  for (let count = 0; count < 5; count++) await ask(false);
  assert.equal(ends.size, 1);
  await ask(true);
  await ask(true);
  assert.equal(ends.size, 3);
  dialer.closeAll();
  await listener.close();
});

test("an unused connection ends", async () => {
  const hand = handClock();
  let connections = 0;
  const listener = await listen(cluster, manager.identity, {
    handle: (_request, peer) => new Response(peer.address + connections++),
  });
  const dialer = new Dialer({
    identity: worker.identity,
    trust: cluster.trust,
    clock: hand.clock,
  });
  const ask = async () => (await dialer.request({ address: listener.address, ...GET_X })).text();
  const [first, second] = [await ask(), await ask()];
  assert.equal(first.slice(0, -1), second.slice(0, -1));
  hand.pass(45_000);
  assert.notEqual((await ask()).slice(0, -1), second.slice(0, -1));
  dialer.closeAll();
  await listener.close();
});

test("a new identity is used from the next connection on; requests under way finish", async () => {
  const seen: string[] = [];
  const { promise, resolve } = Promise.withResolvers<Response>();
  const listener = await listen(cluster, manager.identity, {
    // If connections were kept for too long, the next one would be refused.
    limits: { connectionsPerMember: 2 },
    handle: (request, peer) => {
      seen.push(peer.identity?.fingerprint ?? "");
      return request.url.endsWith("/wait") ? promise : new Response();
    },
  });
  const dialer = dial();
  const { address } = listener;
  const waiting = dialer.request({ address, method: "GET", path: "/wait" });
  await eventually(() => seen.length === 1);
  await dialer.request({ address, ...GET_X });
  const renewed = await cluster.card("worker", { id: worker.id });
  dialer.setIdentity(renewed.identity);
  await dialer.request({ address, ...GET_X });
  resolve(new Response("finished"));
  assert.equal((await waiting).text(), "finished");
  await dialer.request({ address, ...GET_X });
  await dialer.request({ address, ...GET_X, freshConnection: true });
  assert.deepEqual([seen[0] === seen[1], seen[1] === seen[2], seen[2] === seen[3]], [
    true,
    false,
    true,
  ]);
  dialer.closeAll();
  await listener.close();
});

test("connections to servers that are no longer trusted end", async () => {
  const listener = await listen(cluster, manager.identity, {
    handle: () => new Response(new ReadableStream()),
  });
  const dialer = dial();
  const { address } = listener;
  const stream = await dialer.openStream({ address, ...GET_X });
  const rotated = { ...cluster.trust, roots: [...cluster.trust.roots, impostor.root.certificate] };
  dialer.setTrust(rotated);
  await dialer.openStream({ address, ...GET_X }).then((other) => other.close());
  dialer.setTrust(impostor.trust);
  await failsWith("closed", readAll(stream.chunks));
  await failsWith("peer-rejected", dialer.request({ address, ...GET_X }));
  dialer.closeAll();
  await listener.close();
});

async function readAll(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  let text = "";
  for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
  return text;
}

test("a stream delivers data as it arrives, and either side can end it", async () => {
  const sources: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>>[] = [];
  let gone = 0;
  const listener = await listen(cluster, manager.identity, {
    handle: () =>
      new Response(
        new ReadableStream({
          start: (controller) => void sources.push(controller),
          cancel: () => void gone++,
        }),
        { status: 202 },
      ),
  });
  const dialer = dial();
  const { address } = listener;
  const stream = await dialer.openStream({ address, ...GET_X, timeoutMs: 1000 });
  assert.equal(stream.status, 202);
  assert.equal(stream.peer.id, manager.id);
  const chunks = stream.chunks[Symbol.asyncIterator]();
  for (const text of ["one", "two"]) {
    sources[0]?.enqueue(new TextEncoder().encode(text));
    const { value } = await chunks.next();
    assert.equal(new TextDecoder().decode(value), text);
  }
  sources[0]?.close();
  assert.equal((await chunks.next()).done, true);
  const second = await dialer.openStream({ address, ...GET_X });
  second.close();
  assert.equal(await readAll(second.chunks), "");
  await eventually(() => gone === 1);
  const third = await dialer.openStream({ address, ...GET_X });
  listener.closePeer(worker.id);
  await failsWith("closed", readAll(third.chunks));
  const controller = new AbortController();
  const fourth = await dialer.openStream({ address, ...GET_X, signal: controller.signal });
  controller.abort(new Error("enough"));
  await assert.rejects(readAll(fourth.chunks), /enough/);
  const fifth = await dialer.openStream({ address, ...GET_X, maxResponseBytes: 1000 });
  sources[4]?.enqueue(new Uint8Array(1001));
  await failsWith("response-too-large", readAll(fifth.chunks).then(() => {}));
  dialer.closeAll();
  await listener.close();
});

test("a connection ends when the server's certificate expires", async () => {
  const brief = await cluster.card("manager", { lifetimeMs: 3000 });
  const listener = await listen(cluster, brief.identity, {
    handle: () => new Response(new ReadableStream()),
  });
  const dialer = dial();
  const stream = await dialer.openStream({ address: listener.address, ...GET_X });
  await failsWith("closed", readAll(stream.chunks));
  await failsWith("clock", dialer.request({ address: listener.address, ...GET_X }));
  dialer.closeAll();
  await listener.close();
});

test("the root of an unverified server is fetched without a certificate, up to 192 KiB", async () => {
  const asked: string[] = [];
  let body = "the root";
  const listener = await listen(cluster, manager.identity, {
    handle: (request, peer) => {
      asked.push(`${request.method} ${new URL(request.url).pathname} ${peer.identity?.id}`);
      return new Response(body);
    },
  });
  const { address } = listener;
  const fetched = await fetchRootUnverified({ address, timeoutMs: 1000, clock });
  assert.equal(new TextDecoder().decode(fetched.body), "the root");
  assert.deepEqual(fetched.serverCertificate, manager.certificate);
  assert.deepEqual(asked, ["GET /v1/ca undefined"]);
  body = "x".repeat(192 * 1024 + 1);
  await failsWith("response-too-large", fetchRootUnverified({ address, timeoutMs: 1000, clock }));
  await listener.close();
  await failsWith("connection-refused", fetchRootUnverified({ address, timeoutMs: 1000, clock }));
});

test("a burst of requests shares a few handshakes", async () => {
  const connections = new Set<string>();
  const listener = await listen(cluster, manager.identity, {
    handle: (_request, peer) => {
      connections.add(peer.address);
      return new Response("ok");
    },
  });
  const dialer = new Dialer({ identity: manager.identity, trust: cluster.trust, clock });
  const request = { address: listener.address, method: "GET", path: "/" };
  const results = await Promise.allSettled(
    Array.from({ length: 200 }, () => dialer.request(request)),
  );
  dialer.closeAll();
  await listener.close();
  assert.equal(results.filter(({ status }) => status === "rejected").length, 0);
  assert(connections.size <= 36, `${connections.size} connections`);
});

test("requests take a free connection while handshakes hang, also after a change of roots", async () => {
  const listener = await listen(cluster, manager.identity, { handle: () => new Response("ok") });
  const slow = Promise.withResolvers<null>();
  let [handshakes, answers, failures] = [0, 0, 0];
  const screen = () => handshakes++ === 0 ? Promise.resolve(null) : slow.promise;
  const dialer = new Dialer({ identity: worker.identity, trust: cluster.trust, clock, screen });
  const ask = () => dialer.request({ ...GET_X, address: listener.address });
  const { peer } = await ask();
  dialer.setTrust(cluster.trust);
  dialer.retire({ ...peer, spkiHash: "a key of an earlier pool" });
  const all = Promise.all(
    Array.from({ length: 20 }, () => ask().then(() => answers++, () => failures++)),
  );
  try {
    await eventually(() => answers === 16 || failures > 0);
    assert.equal(failures, 0);
  } finally {
    slow.resolve(null);
    await all;
    dialer.closeAll();
    await listener.close();
  }
});

test("a request fails at once if its connection ends while the server is screened", async () => {
  const listener = await listen(cluster, manager.identity, { handle: () => new Response("ok") });
  const screen = () => {
    dialer.closeAll();
    return Promise.resolve(null);
  };
  const dialer = new Dialer({ identity: worker.identity, trust: cluster.trust, clock, screen });
  await failsWith("closed", dialer.request({ ...GET_X, address: listener.address }));
  await listener.close();
});
