// needs: root
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { eventually } from "../../../base/testing/clock.ts";
import { commit } from "../../../manager/cluster/testing/plane.ts";
import { Level } from "../../../protocol/mod.ts";
import { Sleeper } from "../../machine/testing/namespaces.ts";
import { refusal, sanitized, setUp } from "../../testing/attachments.ts";

const networks = [{ network: "shop" }];
const WEB = { name: "web", aliases: ["www"], publish: [{ hostPort: 8080, port: 80 }], networks };

/** A host with two spares, and without a workload. */
async function withSpares() {
  const { manager, host } = await setUp({ featureLevel: Level.edge });
  const { plane, cluster } = manager;
  const { id } = plane.state.networkByName("shop");
  const change = (kind, body) => commit(plane, cluster.manager, { kind, body });
  const sleepers = [];
  const start = async (request, order = {}) => {
    const sleeper = await Sleeper.start();
    sleepers.push(sleeper);
    return { sleeper, ...await host.attach({ ...request, pid: sleeper.pid }, order) };
  };
  const endpoints = () => plane.state.endpointsOf(id);
  const disk = `${host.directory}/projection.json`;
  await change("network.update", { id, spare: 2 });
  const first = await start({ networks });
  await first.sleeper.end();
  await eventually(() => endpoints().length === 2 && endpoints().every(({ isSpare }) => isSpare));
  await eventually(() => {
    const projected = host.agent.projection().networks[0].endpoints;
    return projected.length === 2 && existsSync(disk) &&
      projected.every(({ id }) => Deno.readTextFileSync(disk).includes(id)) &&
      !Deno.readTextFileSync(disk).includes(first.interfaces[0].endpointId);
  });
  let port = 0;
  return {
    ...{ manager, host, id, change, start, endpoints, disk },
    faults: (code) => host.agent.status().hostFaults.filter((one) => one.code === code),
    async cut() {
      port = await manager.stopListening();
      await eventually(() => host.agent.worksAlone);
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
  "a workload on a spare has its names and ports, and the leader takes them over",
  sanitized,
  async () => {
    await using scene = await withSpares();
    const { host, start, endpoints } = scene;
    await scene.cut();
    const first = await start(WEB);
    assert.deepEqual([first.name, first.aliases, first.ports[0].hostPort], ["web", ["www"], 8080]);
    assert.deepEqual(host.agent.status().spares, [{ network: "shop", free: 1, wanted: 2 }]);
    await assert.rejects(start({ name: "www", networks }), refusal("name-taken", "/name"));
    await assert.rejects(
      start({ ...WEB, name: "db" }),
      refusal("port-taken", "/publish/0/hostPort"),
    );
    await first.sleeper.end();
    await host.reboot();
    for (let round = 0; round < 3; round++) {
      await host.agent.workloads.detach((await start({ networks })).id);
    }
    const { interfaces: [{ endpointId, ip }], sleeper } = await start(WEB);
    assert.equal(ip, first.interfaces[0].ip);

    await scene.mend();
    await eventually(() => endpoints().length === 3 && host.agent.status().spares[0].free === 2);
    const claimed = endpoints().filter(({ isSpare }) => !isSpare);
    assert.deepEqual(
      claimed.map((one) => [one.id, one.ip, one.name, one.aliases, one.ports.length]),
      [[endpointId, ip, "web", ["www"], 1]],
    );
    await sleeper.end();
    await eventually(() => endpoints().length === 2 && endpoints().every(({ isSpare }) => isSpare));
  },
);

Deno.test(
  "a workload runs on without a name and a port that were taken meanwhile",
  sanitized,
  async () => {
    await using scene = await withSpares();
    const { host, id, start, change, endpoints, faults } = scene;
    await scene.cut();
    const { interfaces: [{ endpointId }] } = await start(WEB);
    const ports = [{ mode: "host", protocol: "tcp", hostAddress: null, hostPort: 8080, port: 81 }];
    const rival = {
      id: host.agent.newId(),
      networkId: id,
      nodeId: host.record.nodeId,
      name: "web",
      ports,
    };
    await change("endpoints.create", { endpoints: [rival] });
    await scene.mend();
    await eventually(() => faults("name-lost").length === 1 && faults("port-lost").length === 1);
    const own = endpoints().find(({ id }) => id === endpointId);
    assert.deepEqual([own.name, own.aliases, own.ports, own.isSpare], [
      null,
      ["www"],
      [],
      undefined,
    ]);
    assert.equal(host.agent.workloads.attachments().length, 1);
  },
);

Deno.test(
  "a spare that was given back is not used, although the disk's projection has it",
  sanitized,
  async () => {
    await using scene = await withSpares();
    const { manager, host, id, start, change, endpoints, disk } = scene;
    const lagging = Deno.readFileSync(disk);
    await change("network.update", { id, spare: 1 });
    await eventually(() => endpoints().length === 1);
    await host.stop();
    await manager.stopListening();
    Deno.writeFileSync(disk, lagging);
    await host.reboot();
    assert.equal((await start({ networks })).interfaces[0].endpointId, endpoints()[0].id);
    assert.equal(host.agent.projection().networks[0].endpoints.length, 2);
    await assert.rejects(start({ networks }), /This host has no spare endpoints left on shop/);
  },
);

Deno.test(
  "a host that gets too few spares says why, and does not ask again and again",
  sanitized,
  async () => {
    await using scene = await withSpares();
    const { manager, host, change, start, faults } = scene;
    const id = host.agent.newId();
    await change("network.create", {
      id,
      name: "tiny",
      subnet: "10.9.0.0/29",
      labels: {},
      allowedNodes: "any",
      spare: 8,
    });
    await start({ networks: [{ network: "tiny" }] });
    await eventually(() => faults("spares-lacking")[0]?.arguments.free === "2");
    assert.match(
      faults("spares-lacking")[0].arguments.reason,
      /Spares leave a quarter of 10\.9\.0\.0\/29 free/,
    );
    let asked = 0;
    manager.intercept = (request, _principal, next) => {
      if (new URL(request.url).pathname === "/v1/endpoints") asked++;
      return next();
    };
    await change("network.update", { id, mtuBytes: 1300 });
    await eventually(() =>
      host.agent.projection().networks.some(({ mtuBytes }) => mtuBytes === 1300)
    );
    await change("network.update", { id, spare: 0 });
    await eventually(() => manager.plane.state.endpointsOf(id).length === 1);
    assert.deepEqual([asked, faults("spares-lacking")], [0, []]);
  },
);
