// needs: root
import assert from "node:assert/strict";
import { eventually } from "../../base/testing/clock.ts";
import { commit } from "../../manager/cluster/testing/plane.ts";
import { NamedNamespace, Sleeper } from "../machine/testing/namespaces.ts";
import { looked, nothingIsLeft, refusal, sanitized, setUp } from "../testing/attachments.ts";
import { JoinableManager } from "../testing/cluster.ts";

Deno.test(
  "a workload can be attached again while its previous attachment is being removed",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    await using web = await Sleeper.start();
    const request = {
      pid: web.pid,
      name: "web",
      networks: [{ network: "shop", ip: "10.64.0.77", interface: "eth0" }],
    };
    const made = await host.attach(request);
    // The leader refuses reports, so it still has the endpoint when the workload wants its name again.
    manager.intercept = (request, _principal, next) =>
      new URL(request.url).pathname === "/v1/self/report"
        ? Promise.resolve(new Response(null, { status: 503 }))
        : next();
    await host.agent.workloads.detach(made.id);
    assert.equal(manager.plane.state.endpoints.size, 1);
    manager.intercept = (_request, _principal, next) => next();
    const again = await host.attach(request);
    assert.equal(again.interfaces[0]?.ip, "10.64.0.77");
    assert.deepEqual([...manager.plane.state.endpoints.keys()], [again.interfaces[0]?.endpointId]);
  },
);

Deno.test("an endpoint that is deleted at the leader ends the attachment", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  await manager.cluster.network("bank");
  await using web = await Sleeper.start();
  const made = await host.attach({
    pid: web.pid,
    networks: [{ network: "shop" }, { network: "bank" }],
    lease: true,
  });
  const { ended } = host.agent.workloads.openLease(made.id);
  const [first, second] = made.interfaces.map(({ endpointId }) => endpointId);
  const remove = (id = "") =>
    commit(manager.plane, manager.cluster.manager, {
      kind: "endpoints.delete",
      body: { ids: [id] },
    });
  await remove(first);
  await eventually(() => host.overlay.interfaces.size === 1);
  assert.deepEqual(
    host.agent.workloads.attachments()[0]?.interfaces.map(({ endpointId }) => endpointId),
    [
      second,
    ],
  );
  await remove(second);
  await ended;
  await nothingIsLeft({ manager, host });
});

Deno.test("a namespace at a path is attached until it is gone", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  using named = new NamedNamespace();
  const request = { netns: named.path, networks: [{ network: "shop" }] };
  await host.attach(request);
  await assert.rejects(host.attach(request), refusal("already-attached", "/netns"));
  // A different namespace at the same path is the same workload, before the agent has noticed the change.
  named.delete();
  named.make();
  await assert.rejects(host.attach(request), refusal("already-attached", "/netns"));
  named.delete();
  await host.overlay.settled();
  await nothingIsLeft({ manager, host });
});

Deno.test(
  "a lease on a process ends with the last process, not when the client closes it",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    await using web = await Sleeper.start();
    const made = await host.attach({ pid: web.pid, networks: [{ network: "shop" }], lease: true });
    const lease = host.agent.workloads.openLease(made.id);
    lease.close();
    lease.close();
    await using second = await Sleeper.start(`/proc/${web.pid}/ns/net`);
    await web.end();
    await host.overlay.settled();
    assert.equal(host.agent.workloads.attachments().length, 1);
    await second.end();
    await lease.ended;
    await nothingIsLeft({ manager, host });
  },
);

Deno.test(
  "a lease on a path ends when it is closed and no process is left",
  sanitized,
  async () => {
    const { manager, host } = await setUp();
    await using _ = manager;
    using named = new NamedNamespace();
    const request = { netns: named.path, networks: [{ network: "shop" }], lease: true };
    const { id } = await host.attach(request);
    const isAttached = () => host.agent.workloads.attachments().some((one) => one.id === id);
    // The namespace is empty now, and again after the first process, but the lease is open.
    const one = host.agent.workloads.openLease(id);
    const first = await Sleeper.start(named.path);
    await first.end();
    await looked(host);
    assert(isAttached());
    // The lease closes while a process is in the namespace. Then a client that lost the answer opens it
    // again.
    const second = await Sleeper.start(named.path);
    one.close();
    await looked(host);
    assert(isAttached());
    const [other, third] = [host.agent.workloads.openLease(id), host.agent.workloads.openLease(id)];
    await second.end();
    await looked(host);
    assert(isAttached());
    other.close();
    await looked(host);
    assert(isAttached());
    third.close();
    await one.ended;
    await nothingIsLeft({ manager, host });
  },
);

Deno.test("leases end when the agent stops, and attachments stay", sanitized, async () => {
  const { manager, host } = await setUp();
  await using _ = manager;
  await using web = await Sleeper.start();
  using named = new NamedNamespace();
  const networks = [{ network: "shop" }];
  const process = await host.attach({ pid: web.pid, networks, lease: true });
  const path = await host.attach({ netns: named.path, networks, lease: true });
  const leases = [process, path].map(({ id }) => host.agent.workloads.openLease(id));
  await host.stop();
  for (const { ended } of leases) await ended;
  host.start();
  await host.agent.ready;
  // The lease on the path is gone, and its namespace is empty.
  await eventually(() => manager.plane.state.endpoints.size === 1);
  assert.deepEqual(host.agent.workloads.attachments().map(({ id }) => id), [process.id]);
});

Deno.test(
  "a deleted endpoint that the projection still has is not taken for a reserved one",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    let gate: PromiseWithResolvers<void> | undefined = undefined;
    manager.intercept = async (request, _principal, next) => {
      const answer = await next();
      if (request.url.endsWith("/v1/endpoints")) gate?.resolve();
      if (request.method !== "GET") return answer;
      // Holds projections back until the next endpoint is made.
      const delay = new TransformStream<Uint8Array, Uint8Array>({
        async transform(bytes, control) {
          await gate?.promise;
          control.enqueue(bytes);
        },
      });
      return new Response(answer.body?.pipeThrough(delay), answer);
    };
    const host = await manager.join("one");
    await manager.cluster.network("shop");
    await host.agent.ready;
    using named = new NamedNamespace();
    const request = { netns: named.path, name: "web", networks: [{ network: "shop" }] };
    const first = await host.attach(request);
    gate = Promise.withResolvers();
    await host.agent.workloads.detach(first.id);
    const second = await host.attach(request).finally(gate.resolve);
    assert.notEqual(second.interfaces[0]?.endpointId, first.interfaces[0]?.endpointId);
  },
);
