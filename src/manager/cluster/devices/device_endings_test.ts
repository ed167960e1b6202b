import assert from "node:assert/strict";
import { eventually, HandClock } from "../../../base/testing/clock.ts";
import { keepingLogger } from "../../../base/testing/logger.ts";
import { Level, limitFaults } from "../../../protocol/mod.ts";
import { commit, factsOf, TestPlane } from "../testing/plane.ts";
import { DeviceEndings } from "./device_endings.ts";

const someKey = () => crypto.getRandomValues(new Uint8Array(32)).toBase64();

/** A manager that hosts the devices of `pos`, at this format level. */
async function start(names, level = Level.tenants) {
  const clock = new HandClock();
  const facts = factsOf("first", { featureLevel: Level.tenants });
  const cluster = await TestPlane.found({ clock, facts: { ...facts, featureLevel: level } });
  const write = (kind, body) => commit(cluster.plane, cluster.manager, { kind, body });
  const nodeId = cluster.founded.nodeId;
  const { id: networkId } = await cluster.network("pos");
  const keys = { privateKey: someKey(), publicKey: someKey() };
  await write("devices.enable", { networkId, nodeId, publicHost: "vpn.example.com", keys });
  for (const name of names) {
    await write("device.add", {
      ...{ id: cluster.plane.newId(), networkId, name, group: "staff", publicKey: someKey() },
      ...{ dns: true, lifetimeMs: 60_000, operatorId: null },
    });
  }
  const all = () => cluster.plane.state.devices.get(networkId).all();
  return {
    ...{ clock, cluster, nodeId, write, all },
    ended: () => all().filter(({ ended }) => ended).map(({ name }) => name),
    renew: (name) => write("device.renew", { networkId, name, operatorId: null }),
    async upgrade() {
      await write("node.describe", { id: nodeId, facts });
      await write("cluster.raise", { level: Level.tenants });
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

/** A device host that has blocked these devices, and the leader's part that hears its reports. */
function hostWith({ clock, cluster, nodeId, write, all }, names) {
  const host = { blocked: new Set(names), asked: [], isUpToDate: true, onAsk: () => ({}) };
  const log = {
    state: cluster.plane.state,
    now: () => cluster.plane.state.now,
    commit: (_, { kind, body }) => write(kind, body),
  };
  const endings = new DeviceEndings(log, {
    clock,
    logger: keepingLogger(),
    isUpToDate: () => host.isUpToDate,
    async ask(_, { ask, deviceIds }) {
      host.asked.push(ask);
      const devices = all().filter(({ id }) => deviceIds?.includes(id))
        .map(({ id, name }) => ({ id, isBlocked: host.blocked.has(name) }));
      return { devices, ...await host.onAsk(ask) };
    },
  });
  const faults = limitFaults(
    names.map((subject) => ({ code: "device-blocked", subject, arguments: { network: "pos" } })),
  );
  host.report = (id = nodeId) => endings.heard({ id }, faults);
  return host;
}

Deno.test("the leader stores an expiry at its deadline, also after a restart or an upgrade", async () => {
  for (const between of ["nothing", "restart", "upgrade"]) {
    await using scene = await start(
      ["alice", "bob"],
      between === "upgrade" ? Level.unattended : Level.tenants,
    );
    scene.clock.pass(30_000);
    await scene.renew("bob");
    if (between === "restart") await scene.cluster.restart();
    if (between === "upgrade") await scene.upgrade();
    scene.clock.pass(30_000);
    await eventually(() => scene.ended().length > 0);
    assert.deepEqual(scene.ended(), ["alice"], between);
    scene.clock.pass(30_000);
    await eventually(() => scene.ended().length === 2);
  }
});

Deno.test("a reported block is stored, and then costs no further question", async () => {
  await using scene = await start(["alice", "bob"]);
  const host = hostWith(scene, ["bob"]);
  await host.report("another node");
  assert.deepEqual(host.asked, []);
  await host.report();
  await host.report();
  assert.deepEqual([scene.ended(), host.asked], [["bob"], ["confirm", "status"]]);
});

Deno.test("a report of a block does not undo a later renewal", async () => {
  await using scene = await start(["bob"]);
  const host = hostWith(scene, ["bob"]);
  host.isUpToDate = false;
  host.onAsk = (ask) => ask === "confirm" && { problem: "It lacks the renewal" };
  await host.report();
  host.onAsk = async (ask) => void (ask === "status" && await scene.renew("bob"));
  await host.report();
  host.onAsk = () => void host.blocked.clear();
  await host.report();
  assert.deepEqual([scene.ended(), host.asked.length], [[], 5]);
});

Deno.test("a block is stored although its host cannot write to its disk", async () => {
  await using scene = await start(["bob"]);
  const host = hostWith(scene, ["bob"]);
  host.onAsk = (ask) => ask === "confirm" && { problem: "The disk is full" };
  await host.report();
  assert.deepEqual(scene.ended(), ["bob"]);
});

Deno.test("blocks that do not fit into a report are stored, too", async () => {
  const names = Array.from({ length: 40 }, (_, at) => `d${at}`);
  await using scene = await start([...names, "alice"]);
  const host = hostWith(scene, names);
  await host.report();
  assert.deepEqual(scene.ended(), names);
  await host.report();
  host.asked.length = 0;
  await host.report();
  assert.deepEqual(host.asked, []);
});

Deno.test("a block from before the upgrade is stored once the level has risen", async () => {
  await using scene = await start(["bob"], Level.unattended);
  const host = hostWith(scene, ["bob"]);
  await host.report();
  assert.deepEqual(host.asked, []);
  await scene.upgrade();
  await host.report();
  assert.deepEqual(scene.ended(), ["bob"]);
});
