// needs: root
import assert from "node:assert/strict";
import { crank, eventually, HandClock } from "../../base/testing/clock.ts";
import { commit } from "../../manager/cluster/testing/plane.ts";
import { HostError } from "../mod.ts";
import { type Interceptor, JoinableManager } from "../testing/cluster.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

const NETWORK = { name: "shop" };

function post(path: string, body: unknown, headers: Record<string, string> = {}): Request {
  return new Request(`http://agent${path}`, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body: JSON.stringify(body),
  });
}

/** Loses the first answer to a path. */
function losingOne(path: string): Interceptor {
  let lost = false;
  return async (request, _principal, next) => {
    const answer = await next();
    if (new URL(request.url).pathname !== path || lost) return answer;
    lost = true;
    return new Response(
      new ReadableStream<Uint8Array>({ pull: (control) => control.error(new Error()) }),
      { status: answer.status },
    );
  };
}

Deno.test(
  "requests of the host's root are answered by the leader",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const own = manager.own();
    const worker = await manager.join("one");
    const made = await own.agent.forward(post("/v1/networks", NETWORK));
    assert.equal(made.status, 201);
    assert.match(made.headers.get("location") ?? "", /^\/v1\/networks\//);
    assert(made.headers.get("etag"));
    const { id } = await made.json();
    const read = await own.agent.forward(new Request(`http://agent/v1/networks/${id}`));
    assert.equal((await read.json()).name, "shop");
    // Requests of a worker's root have only the worker's permissions, whatever their headers are.
    const refused = await worker.agent.forward(post("/v1/networks", { name: "bank" }));
    assert.equal(refused.status, 403);
    assert.equal((await refused.json()).code, "not-permitted");
    const gone = await own.agent.forward(
      new Request(`http://agent/v1/networks/${id}`, { method: "DELETE" }),
    );
    assert.deepEqual([gone.status, await gone.text()], [204, ""]);
  },
);

Deno.test(
  "a write whose answer was lost is done once, with or without a key of the client",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const own = manager.own();
    manager.intercept = losingOne("/v1/networks");
    const made = await own.agent.forward(post("/v1/networks", NETWORK));
    assert.equal(made.status, 201);
    manager.intercept = losingOne("/v1/networks");
    const keyed = await own.agent.forward(
      post("/v1/networks", { name: "bank" }, { "idempotency-key": "k" }),
    );
    assert.equal(keyed.status, 201);
    assert.equal(manager.plane.state.networks.size, 2);
  },
);

Deno.test(
  "a write is accepted before and after the first message of a leader",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const clock = new HandClock();
    const own = manager.own({ clock });
    // The request is sent before the stream is up, so the node does not know the state's time.
    assert(!own.agent.status().connected);
    assert.equal((await own.agent.forward(post("/v1/networks", NETWORK))).status, 201);
    await own.agent.ready;
    assert.equal((await own.agent.forward(post("/v1/networks", { name: "bank" }))).status, 201);
  },
);

Deno.test("the client gets an error when no leader answers", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const clock = new HandClock();
  const own = manager.own({ clock });
  await own.agent.ready;
  await manager.stopListening();
  const answer = own.agent.forward(post("/v1/networks", NETWORK));
  let refusal: unknown = null;
  answer.catch((error) => refusal = error);
  await crank(clock, () => refusal !== null);
  assert(refusal instanceof HostError);
  assert.equal(refusal.code, "unavailable");
  assert.match(refusal.message, /Try again$/);
});

Deno.test("a request whose client disconnects fails as unavailable", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const own = manager.own();
  await own.agent.ready;
  const client = new AbortController();
  const { promise, resolve } = Promise.withResolvers<void>();
  let asked = 0;
  manager.intercept = async (request, _principal, next) => {
    if (!request.url.endsWith("/v1/networks")) return await next();
    asked++;
    await promise;
    return await next();
  };
  const request = new Request(post("/v1/networks", NETWORK), { signal: client.signal });
  const refused = assert.rejects(own.agent.forward(request), { code: "unavailable" });
  await eventually(() => asked === 1);
  client.abort();
  await refused;
  resolve();
});

Deno.test(
  "a write that is dated ahead of the cluster is dated anew, and done once",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const clock = new HandClock();
    const own = manager.own({ clock });
    await own.agent.ready;
    // The host has counted a day in which the cluster had no leader.
    clock.jump(86_400_000);
    assert.equal((await own.agent.forward(post("/v1/networks", NETWORK))).status, 201);
    assert.equal(manager.plane.state.networks.size, 1);
  },
);

Deno.test("a request waits for the certificate of its host's new role", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const { agent, record: { nodeId: id } } = await manager.join("one");
  await commit(manager.plane, manager.cluster.manager, {
    kind: "node.update",
    body: { id, role: "manager" },
  });
  const made = await agent.forward(post("/v1/networks", NETWORK));
  assert.equal(made.status, 201, await made.text());
});
