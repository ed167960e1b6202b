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
