// needs: root slow
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { eventually } from "../../base/testing/clock.ts";
import { commit } from "../../manager/cluster/testing/plane.ts";
import { Level } from "../../protocol/mod.ts";
import { Sleeper } from "../machine/testing/namespaces.ts";
import { hold, refusal, sanitized, setUp } from "../testing/attachments.ts";
import { AttachmentStore } from "./attachment_store.ts";

const networks = [{ network: "shop" }];
const PORT = { hostPort: 8080, port: 80 };
const WEB = { name: "web", aliases: ["www"], publish: [PORT], networks };

const placeOf = ({ interfaces: [{ endpointId, ip }] }) => [endpointId, ip];

/** A host whose workload `web` has stopped while the leader answered. */
async function withStoppedWeb(options = {}) {
  const { manager, host } = await setUp({ featureLevel: Level.services });
  const { plane, cluster } = manager;
  const { id } = plane.state.networkByName("shop");
  const change = (kind, body) => commit(plane, cluster.manager, { kind, body });
  await change("network.update", { id, ...options });
  const sleepers = [];
  const start = async (request, order = {}) => {
    const sleeper = await Sleeper.start();
    sleepers.push(sleeper);
    return { sleeper, ...await host.attach({ ...request, pid: sleeper.pid }, order) };
  };
  const stop = ({ id }) => host.agent.workloads.detach(id);
  const first = await start(WEB);
  await stop(first);
  const disk = `${host.directory}/projection.json`;
  await eventually(() => existsSync(disk) && Deno.readTextFileSync(disk).includes("isKept"));
  let port = 0;
  return {
    ...{ manager, host, id, change, start, stop, first },
    running: () => plane.state.endpointsOf(id),
    kept: () => plane.state.keptPlacesOf(id),
    faults: (code) => host.agent.status().hostFaults.filter((one) => one.code === code),
    waits: (request) =>
      assert.rejects(start(request, { signal: AbortSignal.timeout(500) }), refusal("unavailable")),
    async bootOffline() {
      await host.stop();
      port = await manager.stopListening();
      await host.reboot();
      await host.agent.startedAlone;
    },
    async mend() {
      await manager.listen(port);
      host.agent.reconnect();
    },
    async [Symbol.asyncDispose]() {
      await manager[Symbol.asyncDispose]();
      for (const one of sleepers) await one.end();
    },
  };
}

Deno.test(
  "with a leader, a workload resumes its place, and a command without a name keeps none",
  sanitized,
  async () => {
    await using scene = await withStoppedWeb();
    const { start, stop, first, running, kept } = scene;
    await stop(await start({ networks }));
    assert.deepEqual([running(), kept().length], [[], 1]);
    for (const aliases of [["www"], ["www"], ["front"]]) {
      const again = await start({ ...WEB, aliases });
      assert.deepEqual([placeOf(again), again.aliases, running()[0].aliases], [
        placeOf(first),
        aliases,
        aliases,
      ]);
      await stop(again);
    }
    // At a different address, it needs the earlier place no more.
    await start({ ...WEB, networks: [{ network: "shop", ip: "10.64.0.80" }] });
    await eventually(() => kept().length === 0);
  },
);

Deno.test(
  "offline, a workload and its successors have the place, and the leader takes the last one over",
  sanitized,
  async () => {
    await using scene = await withStoppedWeb();
    const { start, stop, first, running } = scene;
    await scene.bootOffline();
    await scene.waits({ name: "db", networks });
    await scene.waits({ ...WEB, publish: [{ ...PORT, mode: "ingress" }] });
    for (const request of [WEB, { ...WEB, publish: [PORT, { hostPort: 8443, port: 443 }] }]) {
      const again = await start(request);
      assert.deepEqual([placeOf(again), again.name, again.ports.length], [
        placeOf(first),
        "web",
        request.publish.length,
      ]);
      await stop(again);
    }
    assert.deepEqual(placeOf(await start({ ...WEB, name: "web2" })), placeOf(first));
    await scene.mend();
    await eventually(() =>
      running()[0]?.name === "web2" && scene.host.agent.workloads.uses.size === 0
    );
    assert.deepEqual(running().map(({ id, ip }) => [id, ip]), [placeOf(first)]);
  },
);

Deno.test(
  "on a closed network, no successor gets a place that has had the rights of a different name",
  sanitized,
  async () => {
    await using scene = await withStoppedWeb({ defaultAction: "deny" });
    await scene.bootOffline();
    await scene.waits({ ...WEB, name: "guest" });
    await scene.waits({ ...WEB, aliases: [] });
    await scene.waits({ networks: [{ network: "shop", ip: placeOf(scene.first)[1] }] });
    assert.deepEqual(placeOf(await scene.start(WEB)), placeOf(scene.first));
  },
);

Deno.test(
  "two workloads that have swapped their places offline keep their names",
  sanitized,
  async () => {
    await using scene = await withStoppedWeb();
    const { host, start, stop, running } = scene;
    const both = [await start({ name: "a", networks }), await start({ name: "b", networks })];
    const [one, other] = both.map((made) => placeOf(made)[1]);
    await scene.bootOffline();
    for (const left of host.agent.workloads.attachments()) await stop(left);
    await start({ name: "a", networks: [{ network: "shop", ip: other }] });
    await start({ name: "b", networks: [{ network: "shop", ip: one }] });
    await scene.mend();
    await eventually(() =>
      running().map(({ name, ip }) => name + ip).sort().join() === `a${other},b${one}`
    );
  },
);

Deno.test(
  "a workload starts on its place while a connected leader does not answer",
  sanitized,
  async () => {
    await using scene = await withStoppedWeb();
    const held = hold("/v1/endpoints");
    scene.manager.intercept = held.intercept;
    assert.deepEqual(placeOf(await scene.start(WEB)), placeOf(scene.first));
    held.release();
    await eventually(() => scene.running()[0]?.name === "web");
  },
);

Deno.test(
  "a workload whose place has yielded is cut off, and is a fault for as long as it runs",
  sanitized,
  async () => {
    await using scene = await withStoppedWeb();
    const { manager, host, id, faults } = scene;
    const contested = () => manager.plane.state.contestedAddressesOf(host.record.nodeId);
    await scene.bootOffline();
    const { sleeper } = await scene.start(WEB);
    const replacement = {
      id: host.agent.newId(),
      networkId: id,
      nodeId: manager.cluster.manager.id,
      name: "web",
    };
    await scene.change("endpoints.create", { endpoints: [replacement] });
    assert.deepEqual(contested(), [placeOf(scene.first)[1]]);
    await scene.mend();
    await eventually(() => contested().length === 0 && host.overlay.interfaces.size === 0);
    await host.stop();
    host.start();
    assert.deepEqual(faults("place-lost").map(({ subject }) => subject), ["web"]);
    await sleeper.end();
    await eventually(() => faults("place-lost").length === 0);
  },
);

Deno.test("starts that fail offline leave no records", sanitized, async () => {
  await using scene = await withStoppedWeb();
  await scene.bootOffline();
  for (const name of "abc") await scene.waits({ name, networks });
  await scene.host.stop();
  const store = new AttachmentStore(`${scene.host.directory}/attachments.db`);
  assert.deepEqual(store.readAll().map(({ phase }) => phase), ["kept"]);
  store.close();
});

Deno.test("work-alone=off ends the kept places", sanitized, async () => {
  await using scene = await withStoppedWeb();
  await scene.change("cluster.update", { settings: { workAlone: "off" } });
  await eventually(() => scene.kept().length === 0);
  await scene.stop(await scene.start(WEB));
  assert.equal(scene.manager.plane.state.endpoints.size, 0);
});
