// needs: root
import assert from "node:assert/strict";
import { eventually } from "../../../base/testing/clock.ts";
import { walk } from "../../../base/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { commit } from "../../../manager/cluster/testing/plane.ts";
import { Sleeper } from "../../machine/testing/namespaces.ts";
import { sanitized, setUp } from "../../testing/attachments.ts";
import { newIdentity } from "./new_identity.ts";

const ID = "0123456789ab".padEnd(64, "f");
const SHOP = { networks: [{ network: "shop" }] };
const idsOn = ({ agent }) =>
  agent.projection().networks.flatMap(({ endpoints }) => walk(endpoints))
    .map(({ workloadId }) => workloadId);

Deno.test("a container has the ID from its runtime, and any other workload that of its first attachment", () => {
  const of = (fields, siblings = []) =>
    newIdentity({ id: "own", workload: { target: { kind: "pid" } }, ...fields }, siblings);
  const aliases = ["web", ID.slice(0, 12), "db1"];
  assert.deepEqual(of({ container: `netavark/shop/${ID}/eth0`, aliases }), {
    workloadId: ID,
    hostname: "db1",
  });
  assert.deepEqual(of({ container: `cni/shop/${ID}/eth1`, aliases: ["d7d01ab6c3f9", "web"] }), {
    workloadId: ID,
  });
  assert.match(of({ container: "cni/shop/an id/eth0" }).workloadId, /^[0-9a-f]{64}$/);
  assert.deepEqual(of({ container: "docker/", owner: "web" }), { workloadId: "starting.web" });
  assert.deepEqual(of({}), { workloadId: "own" });
  assert.deepEqual(of({}, [{}, { workloadId: "first" }]), { workloadId: "first" });
});

Deno.test(
  "the attachments of one namespace share an ID, which the leader gets again if it lacks it",
  sanitized,
  async () => {
    const { manager, host } = await setUp({ featureLevel: Level.workloads });
    await using _ = manager;
    await using web = await Sleeper.start();
    await using db = await Sleeper.start();
    const first = await host.attach({ ...SHOP, pid: web.pid });
    await host.attach({ networks: [{ network: "shop", interface: "second" }], pid: web.pid });
    const other = await host.attach({ ...SHOP, pid: db.pid });
    const expected = [first.id, first.id, other.id].sort();
    assert.deepEqual(idsOn(host).sort(), expected);

    const { endpointId: id } = other.interfaces[0];
    const { revision } = await commit(manager.plane, manager.cluster.manager, {
      kind: "endpoint.rename",
      body: { id, workloadId: "stale" },
    });
    await eventually(() => manager.plane.state.endpoints.get(id).revision > revision);
    await eventually(() => idsOn(host).sort().join() === expected.join());
  },
);

Deno.test("a cluster of an earlier level gets no identity", sanitized, async () => {
  const { manager, host } = await setUp({ featureLevel: Level.applications });
  await using _ = manager;
  await using web = await Sleeper.start();
  await host.attach({ ...SHOP, pid: web.pid });
  assert.deepEqual(idsOn(host), [undefined]);
});
