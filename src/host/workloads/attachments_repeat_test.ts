// needs: root
import assert from "node:assert/strict";
import { eventually } from "../../base/testing/clock.ts";
import { NamedNamespace, Sleeper } from "../machine/testing/namespaces.ts";
import {
  hold,
  holdUntilTold,
  lose,
  nothingIsLeft,
  refusal,
  sanitized,
  setUp,
} from "../testing/attachments.ts";

/** A workload, and a check that nothing is left of it and that it can be attached again. */
async function attempted() {
  const { manager, host } = await setUp();
  const web = await Sleeper.start();
  const request = { pid: web.pid, name: "web", networks: [{ network: "shop" }] };
  return {
    manager,
    host,
    request,
    async [Symbol.asyncDispose]() {
      manager.intercept = (_request, _principal, next) => next();
      await nothingIsLeft({ manager, host });
      const made = await host.attach(request);
      await host.agent.workloads.detach(made.id);
      await nothingIsLeft({ manager, host });
      await manager[Symbol.asyncDispose]();
      await web.end();
    },
  };
}

Deno.test(
  "a client that disconnects before the first request to the leader leaves nothing behind",
  sanitized,
  async () => {
    await using attempt = await attempted();
    const { host, request } = attempt;
    const made = host.attach(request, { signal: AbortSignal.abort() });
    await assert.rejects(made, refusal("unavailable"));
  },
);

Deno.test(
  "a client that disconnects during the request to the leader leaves nothing behind",
  sanitized,
  async () => {
    await using attempt = await attempted();
    const { manager, host, request } = attempt;
    const client = new AbortController();
    const { intercept, held, told, release } = holdUntilTold("/v1/endpoints");
    manager.intercept = intercept;
    const made = host.attach(request, { signal: client.signal });
    const refused = assert.rejects(made, refusal("unavailable"));
    await eventually(() => held() === 1);
    client.abort();
    await refused;
    await told;
    // The leader does the request only now, when the client no longer waits.
    release();
    await eventually(() => manager.plane.state.endpoints.size === 1);
  },
);

Deno.test(
  "a client that disconnects before the projection arrives leaves nothing behind",
  sanitized,
  async () => {
    await using attempt = await attempted();
    const { manager, host, request } = attempt;
    const client = new AbortController();
    const reports = hold("/v1/self/report");
    manager.intercept = reports.intercept;
    // One projection is not acknowledged, so the next one does not come before a report.
    const acknowledged = host.agent.projection();
    await manager.cluster.network("other");
    await eventually(() => host.agent.projection() !== acknowledged);
    const made = host.attach(request, { signal: client.signal });
    const refused = assert.rejects(made, refusal("unavailable"));
    await eventually(() => manager.plane.state.endpoints.size === 1);
    client.abort();
    await refused;
    reports.release();
  },
);

Deno.test(
  "a client that disconnects during the change of the kernel leaves nothing behind",
  sanitized,
  async () => {
    await using attempt = await attempted();
    const { host, request } = attempt;
    const client = new AbortController();
    const { promise, resolve } = Promise.withResolvers<void>();
    host.overlay.gate = promise;
    const made = host.attach(request, { signal: client.signal });
    const refused = assert.rejects(made, refusal("unavailable"));
    await eventually(() => host.agent.workloads.attachments().length === 1);
    client.abort();
    await refused;
    host.overlay.gate = null;
    resolve();
  },
);

Deno.test("a client that disconnects after the answer changes nothing", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  await using web = await Sleeper.start();
  const client = new AbortController();
  const request = { pid: web.pid, networks: [{ network: "shop" }] };
  const made = await host.attach(request, { signal: client.signal });
  client.abort();
  await host.overlay.settled();
  assert.deepEqual(host.agent.workloads.attachments(), [made]);
});

Deno.test("a request whose answer was lost is sent again, and done once", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  await using web = await Sleeper.start();
  let lost = 0;
  const losing = lose("/v1/endpoints");
  manager.intercept = (request, principal, next) =>
    lost++ === 0 ? losing(request, principal, next) : next();
  const made = await host.attach({ pid: web.pid, networks: [{ network: "shop" }] });
  assert.deepEqual([...manager.plane.state.endpoints.keys()], [made.interfaces[0]?.endpointId]);
});

Deno.test(
  "a repeated request returns the same attachment, also after a restart",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    await using web = await Sleeper.start();
    const request = { pid: web.pid, networks: [{ network: "shop" }] };
    const order = { requestId: "a-key-of-the-client" };
    const [first, second] = await Promise.all([
      host.attach(request, order),
      host.attach(request, order),
    ]);
    assert.deepEqual(second, first);
    assert.equal(manager.plane.state.endpoints.size, 1);
    const other = { ...request, name: "other" };
    await assert.rejects(host.attach(other, order), refusal("request-reused"));
    await host.stop();
    host.start();
    await host.agent.ready;
    assert.equal((await host.attach(request, order)).id, first.id);
    await assert.rejects(host.attach(other, order), refusal("request-reused"));
    // After the attachment is gone, its request id may be used again.
    await host.agent.workloads.detach(first.id);
    assert.notEqual((await host.attach(request, order)).id, first.id);
  },
);

Deno.test(
  "an agent that is killed during a request to the leader cleans up after its restart",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    await using web = await Sleeper.start();
    const { intercept, held, told, release } = holdUntilTold("/v1/endpoints");
    manager.intercept = intercept;
    const request = { pid: web.pid, name: "web", networks: [{ network: "shop" }] };
    const refused = assert.rejects(host.attach(request), refusal("unavailable"));
    await eventually(() => held() === 1);
    await host.stop();
    await refused;
    host.start();
    await host.agent.ready;
    assert.deepEqual(host.agent.workloads.attachments(), []);
    // The request reaches the leader after the new agent has reported its endpoint as gone.
    await told;
    release();
    await eventually(() => manager.plane.state.endpoints.size === 1);
    await nothingIsLeft({ manager, host });
    await host.attach(request);
  },
);

Deno.test("a restarted agent takes over the existing attachments", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  await using stays = await Sleeper.start();
  await using ends = await Sleeper.start();
  using named = new NamedNamespace();
  const networks = [{ network: "shop" }];
  const kept = [
    await host.attach({ pid: stays.pid, networks, lease: true }),
    await host.attach({ netns: named.path, networks }),
  ];
  await host.attach({ pid: ends.pid, networks });
  await host.stop();
  await ends.end();
  host.start();
  await host.agent.ready;
  const ids = (views: readonly { readonly id: string }[]) => views.map(({ id }) => id).sort();
  await eventually(() => manager.plane.state.endpoints.size === 2);
  assert.deepEqual(ids(host.agent.workloads.attachments()), ids(kept));
  assert.equal(host.overlay.interfaces.size, 2);
  await stays.end();
  await eventually(() => manager.plane.state.endpoints.size === 1);
});

Deno.test(
  "an agent that is killed during a removal finishes it after its restart",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    await using web = await Sleeper.start();
    const request = { pid: web.pid, name: "web", networks: [{ network: "shop" }] };
    const made = await host.attach(request);
    const reports = hold("/v1/self/report");
    manager.intercept = reports.intercept;
    const detached = host.agent.workloads.detach(made.id);
    await eventually(() => host.overlay.interfaces.size === 0 && reports.held() > 0);
    await host.stop();
    await detached;
    assert.equal(manager.plane.state.endpoints.size, 1);
    manager.intercept = (_request, _principal, next) => next();
    reports.release();
    host.start();
    await nothingIsLeft({ manager, host });
  },
);
