import assert from "node:assert/strict";
import type { Principal } from "../../base/mod.ts";
import { CLUSTER_ROUTES, requestOf, TestClient } from "./testing/client.ts";

/** A cluster app whose leader answers nothing until `open` is called. */
function stalled(options: { readonly maxInFlight?: number } = {}) {
  const client = new TestClient(options);
  const gate = Promise.withResolvers<void>();
  client.control.gate = gate.promise;
  const ask = (principal: Principal, request = requestOf("GET", "/v1/networks", {})) =>
    client.app.fetch(request, { principal, address: "192.0.2.99" });
  return { client, ask, open: gate.resolve };
}

function operator(number: number): Principal {
  return { kind: "operator", id: `${number}`, role: "viewer" };
}

const times = <Item>(length: number, make: (number: number) => Item) =>
  Array.from({ length }, (_, number) => make(number));

Deno.test("of 1,000 callers at once, none is refused", async () => {
  const { client, ask, open } = stalled();
  const all = times(1_000, (number) => ask(operator(number)));
  assert.equal(client.app.counters.inFlight, 1_000);
  open();
  assert.ok((await Promise.all(all)).every(({ status }) => status === 200));
  assert.deepEqual([client.app.counters.inFlight, client.app.counters.busy], [0, 0]);
});

Deno.test("a caller with more than 1,280 requests in flight gets 429 with Retry-After, and nobody else", async () => {
  const { client, ask, open } = stalled();
  const flood = times(2_000, () => ask(client.manager));
  const other = ask(operator(1));
  const refused = client.app.counters.busy;
  assert.ok(refused >= 2_000 - 1_280 && refused <= 2_000 - 1_024);
  open();
  const busy = (await Promise.all(flood)).filter(({ status }) => status === 429);
  assert.equal(busy.length, refused);
  assert.ok(busy.every(({ headers }) => headers.get("retry-after") === "1"));
  assert.equal((await other).status, 200);
  assert.equal(client.app.counters.inFlight, 0);
});

Deno.test("callers take turns, so one request does not wait for the end of a flood", async () => {
  const { ask, open } = stalled({ maxInFlight: 4 });
  const order: number[] = [];
  const all = [...times(20, () => 1), ...times(20, () => 2), 3]
    .map((number) => ask(operator(number)).then(() => order.push(number)));
  open();
  await Promise.all(all);
  assert.ok(order.indexOf(3) < 12, order.join(""));
});

Deno.test("a stream and a sign of life do not wait behind requests that fill all places", async () => {
  const { client, ask, open } = stalled({ maxInFlight: 1 });
  const writes = times(8, (number) => ask(operator(number)));
  await new Promise((resolve) => setTimeout(resolve, 0));
  // Those that are at work wait for the first gate.
  client.control.gate = Promise.resolve();
  const stream = await ask(client.worker, requestOf("GET", "/v1/self/projection", {}));
  const readiness = await ask(client.worker, requestOf("GET", "/readyz", {}));
  assert.deepEqual([stream.status, readiness.status, client.app.counters.inFlight], [200, 200, 8]);
  await stream.body?.cancel();
  open();
  await Promise.all(writes);
});

// Renewals and shared labels can wait, and a flood of them must not delay reports.
Deno.test("all that a node tells its leader by itself has those places, except renewals and labels", () => {
  const own = CLUSTER_ROUTES.filter(({ path }) => path.startsWith("/v1/self/"));
  assert.deepEqual(own.filter(({ isPrompt }) => !isPrompt).map(({ path }) => path), [
    "/v1/self/containers",
    "/v1/self/certificate",
  ]);
});

Deno.test("a request whose client has left while it waited is not worked on", async () => {
  const { client, ask, open } = stalled({ maxInFlight: 1 });
  const leaving = new AbortController();
  const first = ask(client.manager);
  const second = ask(
    client.manager,
    new Request(requestOf("GET", "/v1/networks", {}), { signal: leaving.signal }),
  );
  leaving.abort();
  open();
  assert.deepEqual([(await first).status, (await second).status], [200, 429]);
});

Deno.test("an open stream does not count as a request in flight", async () => {
  const client = new TestClient({ maxInFlight: 1 });
  const open = async () => {
    const request = requestOf("GET", "/v1/self/projection", {});
    return await client.app.fetch(request, { principal: client.worker, address: "192.0.2.99" });
  };
  const streams = [await open(), await open()];
  assert.deepEqual(streams.map(({ status }) => status), [200, 200]);
  assert.equal(client.app.counters.inFlight, 0);
  assert.equal(client.control.openStreams, 2);
  for (const stream of streams) await stream.body?.cancel();
  assert.equal(client.control.openStreams, 0);
});

Deno.test("a refused request leaves room for the next one", async () => {
  const client = new TestClient({ maxInFlight: 1 });
  for (const { method, path } of CLUSTER_ROUTES) {
    if (path === "/v1/self/projection") continue;
    await client.ask(method, path, { as: { kind: "anonymous" } });
    assert.equal(client.app.counters.inFlight, 0);
  }
  assert.equal(client.app.counters.busy, 0);
});
