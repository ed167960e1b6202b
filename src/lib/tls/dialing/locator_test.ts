import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { HandClock } from "../../../base/testing/clock.ts";
import {
  Dialer,
  type DialerOptions,
  type DialRoute,
  isUnknownRoot,
  outdatedPeerOf,
} from "../mod.ts";
import { type Card, clock, DAY_MS, eventually, listen, TestCluster } from "../testing/cluster.ts";

const cluster = await TestCluster.create();
const [wanted, other, worker] = [
  await cluster.card("manager"),
  await cluster.card("manager"),
  await cluster.card("worker"),
];

/** Without timers: a search that waited for a dead address would never end. */
const timeless = { ...clock, schedule: () => () => {} };

async function serve(card: Card, place: { host?: string; port?: number } = {}, of = cluster) {
  const listener = await listen(of, card.identity, {
    ...place,
  });
  const { port } = listener;
  const address = `${place.host ?? "127.0.0.1"}:${port}`;
  return { address, port, [Symbol.asyncDispose]: () => listener.close() };
}

/** Accepts connections. It passes them on to `port`, or without one says nothing. */
async function router(port?: number) {
  const sockets = new Set<Socket>();
  const seen = { connections: 0 };
  const server = createServer((socket) => {
    seen.connections++;
    sockets.add(socket.on("error", () => {}));
    if (port === undefined) return;
    const onward = connect(port, "127.0.0.1").on("error", () => {});
    sockets.add(onward);
    socket.pipe(onward).pipe(socket);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    seen,
    /** The open connections lose all bytes from now on. */
    forget: () => sockets.forEach((socket) => socket.unpipe()),
    [Symbol.dispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function dialerFor(addresses: readonly string[] | null, options: Partial<DialerOptions> = {}) {
  const route: DialRoute | null = addresses &&
    { id: wanted.id, addresses, isOther: (id) => id === other.id };
  const dialer = new Dialer({
    identity: worker.identity,
    trust: cluster.trust,
    clock: timeless,
    routeOf: () => route,
    ...options,
  });
  return Object.assign(dialer, {
    get: (address = addresses?.[0] ?? "") => dialer.request({ address, method: "GET", path: "/" }),
    [Symbol.dispose]: () => dialer.closeAll(),
  });
}

Deno.test("no dead address, stranger or different manager delays the dial, and the search is made once", async () => {
  const foreign = await TestCluster.create();
  using dead = await router();
  await using stranger = await serve(await foreign.card("manager"), {}, foreign);
  await using neighbour = await serve(other);
  await using behind = await serve(wanted);
  using manager = await router(behind.port);
  using dialer = dialerFor([dead.address, stranger.address, neighbour.address, manager.address]);
  for (let count = 0; count < 5; count++) assert.equal((await dialer.get()).peer.id, wanted.id);
  assert.equal(dialer.reachedAt(dead.address), manager.address);
  assert.ok(dead.seen.connections <= 1);
  assert.equal(manager.seen.connections, 2);
});

Deno.test("a different known manager never stands in, and the error tells what each address did", async () => {
  await using neighbour = await serve(other);
  using dialer = dialerFor(["gone.example:7443", neighbour.address], {
    lookUp: () => Promise.resolve([]),
  });
  await assert.rejects(dialer.get(), {
    name: "TlsDialError",
    message: /Cannot resolve gone\.example.*A different manager answers at 127/,
  });
});

Deno.test("an unknown manager is dialled only while the wanted one is not found", async () => {
  await using restored = await serve(await cluster.card("manager"));
  using dialer = dialerFor([restored.address, `127.0.0.2:${restored.port}`]);
  assert.notEqual((await dialer.get()).peer.id, wanted.id);
  await using _back = await serve(wanted, { host: "127.0.0.2", port: restored.port });
  assert.equal((await dialer.get()).peer.id, wanted.id);
});

Deno.test("all addresses of a name are tried, and it is resolved again when the manager has moved", async () => {
  const first = await serve(wanted, { host: "127.0.0.2" });
  let hosts = ["127.0.0.4", "127.0.0.2"];
  using dialer = dialerFor(null, { lookUp: () => Promise.resolve(hosts) });
  const name = `manager.example:${first.port}`;
  assert.equal((await dialer.get(name)).status, 200);
  await first[Symbol.asyncDispose]();
  await using moved = await serve(wanted, { host: "127.0.0.3", port: first.port });
  hosts = ["127.0.0.3"];
  await assert.rejects(dialer.get(name), /127\.0\.0\.2:\d+: /);
  await eventually(() => dialer.reachedAt(name) === moved.address);
  assert.equal((await dialer.get(name)).status, 200);

  hosts = [];
  dialer.closeAll();
  assert.equal((await dialer.get(name)).status, 200, "the last address outlives the name server");
});

Deno.test("a later process finds the manager where its name has last led, and names a silent name server", async () => {
  await using manager = await serve(wanted);
  const name = `manager.example:${manager.port}`;
  const kept = new Map<string, string>();
  const memory = { recall: (key: string) => kept.get(key), keep: kept.set.bind(kept) };
  using first = dialerFor([name], { memory, lookUp: () => Promise.resolve(["127.0.0.1"]) });
  await first.get();

  const lookUp = () => new Promise<never>(() => {});
  using second = dialerFor([name], { memory, lookUp });
  assert.equal((await second.get()).peer.id, wanted.id);

  const hand = new HandClock();
  using forgetful = dialerFor([name], { clock: hand, lookUp });
  const refused = assert.rejects(
    forgetful.get(),
    /name server did not respond to a query for manager\.example/,
  );
  hand.pass(3_500);
  await refused;
});

Deno.test("a search gets twice the time after a manager has accepted the connection and answered too late", async () => {
  using slow = await router();
  const hand = new HandClock();
  using dialer = dialerFor([slow.address], { clock: hand });
  const messages: string[] = [];
  await eventually(() => {
    if (hand.timers === 0) dialer.get().catch(({ message }) => messages.push(message));
    else hand.pass(100);
    return messages.some((message) => /accepted the connection.* within 7 seconds/.test(message));
  });
  assert.match(messages[0] ?? "", /within 4 seconds/);
});

Deno.test("beside a dead address, an expired certificate and an unknown root are still told as such", async () => {
  using dead = await router();
  const expired = await cluster.card("manager", { id: wanted.id, nowMs: Date.now() - 3 * DAY_MS });
  await using late = await serve(expired);
  using first = dialerFor([dead.address, late.address]);
  await assert.rejects(first.get(), (error) => outdatedPeerOf(error)?.id === wanted.id);

  const rotated = await cluster.impostor();
  await using ahead = await serve(await rotated.card("manager", { id: wanted.id }), {}, rotated);
  using second = dialerFor([dead.address, ahead.address], { clock });
  await assert.rejects(
    second.get(),
    (error) => isUnknownRoot(error) && error.address === ahead.address,
  );
});

Deno.test("after a router has forgotten its connections, only one request is lost", async () => {
  await using manager = await serve(wanted);
  using nat = await router(manager.port);
  using dialer = dialerFor(null, { clock });
  await Promise.all([1, 2, 3].map(() => dialer.get(nat.address)));
  assert.equal(nat.seen.connections, 3);
  nat.forget();
  const request = { address: nat.address, method: "GET", path: "/", timeoutMs: 50 };
  await assert.rejects(dialer.request(request), { code: "timeout" });
  assert.equal((await dialer.get(nat.address)).status, 200);
});

Deno.test("a request that ends before its search calls a manager that has accepted the connection busy", async () => {
  using slow = await router();
  const hand = new HandClock();
  using dialer = dialerFor([slow.address], { clock: hand });
  let message = "";
  dialer.request({ address: slow.address, method: "GET", path: "/", timeoutMs: 1_000 }).catch((
    error,
  ) => message = error.message);
  await eventually(() => slow.seen.connections > 0);
  await eventually(() => (hand.pass(100), message !== ""));
  assert.match(message, /That manager is busy/);
});
