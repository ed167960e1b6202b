// needs: root
import assert from "node:assert/strict";
import { eventually } from "../base/testing/clock.ts";
import { Sleeper } from "./machine/testing/namespaces.ts";
import { JoinableManager } from "./testing/cluster.ts";

const sanitized = { sanitizeOps: true, sanitizeResources: true };

Deno.test(
  "a host that has joined becomes ready, and the leader sees it alive",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const host = await manager.join("one");
    await host.agent.ready;
    const { connected, ready, leaderAddress, role } = host.agent.status();
    assert.deepEqual({ connected, ready, leaderAddress, role }, {
      connected: true,
      ready: true,
      leaderAddress: manager.address,
      role: "worker",
    });
    const { liveness } = await manager.plane.leader().read();
    await eventually(() => liveness(host.record.nodeId).alive);
  },
);

Deno.test(
  "a restarted agent becomes ready while changes outrun its kernel",
  sanitized,
  async () => {
    await using manager = await JoinableManager.start();
    const host = await manager.join("one");
    await host.agent.ready;
    await host.stop();
    host.start();
    // The kernel finishes each projection only when the next one has come.
    const { overlay } = host;
    const apply = overlay.setDesired.bind(overlay);
    const given: Parameters<typeof apply>[] = [];
    overlay.setDesired = (...next) => {
      const last = given.at(-1);
      if (last?.[0].digest === next[0].digest) return;
      given.push(next);
      if (last !== undefined) apply(...last);
    };
    let isStarted = false;
    void host.agent.ready.then(() => isStarted = true);
    await eventually(() => given.length > 0);
    while (!isStarted || !host.agent.status().ready) {
      const { length } = given;
      assert(length < 60, "The host is not ready, although its kernel follows");
      // A slow round. Without it, a fast machine makes all 60 changes before a stream counts as one.
      await new Promise((resolve) => setTimeout(resolve, 250));
      await manager.cluster.network(`net${length}`);
      await eventually(() => given.length > length);
    }
    assert.notEqual(overlay.status.applied, host.agent.projection()?.digest);
  },
);

Deno.test("a workload is attached, shown by the leader, and detached", sanitized, async () => {
  await using manager = await JoinableManager.start();
  const host = await manager.join("one");
  await host.agent.ready;
  const network = await manager.cluster.network("shop");
  await using web = await Sleeper.start();
  const made = await host.attach({ pid: web.pid, networks: [{ network: "shop" }], name: "web" });
  const [first] = made.interfaces;
  assert(first !== undefined);
  assert.deepEqual([first.interface, first.networkName, first.ip], ["eth0", "shop", "10.64.0.2"]);
  assert.deepEqual(host.agent.workloads.attachments(), [made]);
  const { liveness, state } = await manager.plane.leader().read();
  await eventually(() => liveness(host.record.nodeId).attached.has(first.endpointId));
  assert.equal(state.endpoints.get(first.endpointId)?.networkId, network.id);
  await host.agent.workloads.detach(made.id);
  assert.equal(host.overlay.interfaces.size, 0);
  assert.equal(state.endpoints.size, 0);
  assert.deepEqual(host.agent.workloads.attachments(), []);
});
