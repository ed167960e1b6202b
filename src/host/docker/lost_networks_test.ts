/** Replays the calls and answers that were recorded from dockerd 29.7.2. */
import assert from "node:assert/strict";
import { HandClock } from "../../base/testing/clock.ts";
import { keepingLogger } from "../../base/testing/logger.ts";
import { findLack } from "./declared.ts";
import { driverMethods } from "./driver/driver.ts";
import { engine } from "./engine/engine.ts";
import { LOST_NETWORKS_FILE, LostNetworks } from "./lost_networks.ts";
import { reconnectStopped } from "./pruned.ts";
import { StartingContainers } from "./workarounds/starting.ts";
import { PASSING, startStranded } from "./stranded.ts";

const ID = "78fe0cf63cd6".padEnd(64, "0");
const FAILED = "failed to set up container networking:";
const PORT_TAKEN = `${FAILED} container ${ID}: endpoint join on GW Network failed: driver failed ` +
  `programming external connectivity on endpoint gateway_78fe0cf63cd6 (${"ac0b".repeat(16)}): ` +
  "Bind for 0.0.0.0:8080 failed: port is already allocated";
const NETWORKS = ["back", "shop"].map((Name, at) => (
  { Id: `${at + 1}`.repeat(64), Name, Driver: "agent", IPAM: {} }
));
const logger = keepingLogger([]);

/** A host whose dockerd has the container `web`, created with the first of these networks and a restart policy. */
function hostWith(...names) {
  const web = {
    Id: ID,
    Name: "/web",
    State: { Status: "exited", Error: "" },
    Config: {},
    HostConfig: { NetworkMode: names[0], RestartPolicy: { Name: "always" } },
    NetworkSettings: {
      Networks: Object.fromEntries(names.map((one) => [one, { NetworkID: "", EndpointID: one }])),
    },
  };
  const disk = new Map();
  const files = {
    read: (name) => disk.get(name) ?? null,
    write: (name, bytes) => disk.set(name, bytes),
    remove: (name) => disk.delete(name),
  };
  /** dockerd does not answer about a container while it starts. */
  let lock = Promise.withResolvers();
  lock.resolve();
  const started = [];
  Object.assign(engine, {
    networks: () => Promise.resolve(NETWORKS),
    all: () =>
      Promise.resolve([{ ...structuredClone(web), Names: ["/web"], State: web.State.Status }]),
    container: () => lock.promise.then(() => structuredClone(web)),
    connect: () => Promise.resolve(),
    start: (id) => Promise.resolve(started.push(id)),
  });
  const host = {
    web,
    disk,
    started,
    /** Replaces the agent by a new one, which has only the disk. */
    restartAgent() {
      host.lost?.close();
      const lost = host.lost = new LostNetworks(files, engine);
      const starting = new StartingContainers({
        lost,
        logger,
        clock: new HandClock(),
        matches: { refusedNames: () => Promise.resolve([]) },
        restarting: { on: () => [] },
        dockerd: { ...engine, runs: () => true },
      });
      host.driver = driverMethods({
        gateway: { confirm: () => Promise.resolve(true) },
        keptContainers: () => [],
        attach: () => Promise.resolve({ interfaces: [{ ip: "10.64.0.2", prefixLength: 24 }] }),
      }, {
        requireHarmless() {},
        onStranded() {},
        findStarting: (id, told) => starting.find({ id }, told),
      });
    },
    beginStart() {
      lock = Promise.withResolvers();
      const Options = { "com.docker.network.endpoint.name": "web" };
      return host.driver["IpamDriver.RequestAddress"]({ PoolID: "shop", Address: "", Options });
    },
    async failStart(error, dropped) {
      delete web.NetworkSettings.Networks[dropped];
      web.State = { Status: "exited", Error: error };
      lock.resolve();
      await engine.container();
    },
    async finishStart() {
      web.State = { Status: "running", Error: "" };
      lock.resolve();
      await engine.container();
    },
    /** What `agent doctor` says about the container. */
    lack(container = web) {
      const loss = host.lost.compare(web, NETWORKS);
      host.lost.save();
      const attached = new Map(names.map((name) => [name, { name }]));
      const owner = container === web ? null : web;
      return findLack({ container, owner, loss, first: {}, networks: NETWORKS, attached });
    },
  };
  host.restartAgent();
  return host;
}

Deno.test("the agent never starts a container whose network was dropped because it died during Join", async () => {
  for (const names of [["shop"], ["shop", "back"], ["back", "shop"]]) {
    const host = hostWith(...names);
    await host.beginStart();
    host.restartAgent();
    // dockerd repeats the call with an empty body.
    const refusal = await host.driver["NetworkDriver.Join"](null).catch((error) => error.message);
    assert.match(refusal, /^The agent restarted during this call/);
    await host.failStart(`${FAILED} ${refusal}`, "shop");

    await startStranded(logger, host.lost);
    assert.deepEqual(host.started, [], `${names}`);
    assert.match(host.lack(), /agent restarted.* without the network shop,.* Remove the container/);
  }
});

Deno.test("the agent does not start such a container after a prune either", async () => {
  const host = hostWith("shop", "back");
  host.web.NetworkSettings.Networks.back.NetworkID = "deleted";
  await host.failStart("network deleted not found", "shop");
  await reconnectStopped(["back"], logger, host.lost);
  assert.deepEqual(host.started, []);
});

Deno.test("a container that has kept its networks is started, even if it was once disconnected from another", async () => {
  const host = hostWith("back", "shop");
  await host.finishStart();
  delete host.web.NetworkSettings.Networks.back;
  assert.equal(host.lack(), undefined);
  host.restartAgent();
  await host.failStart(`${FAILED} ${PASSING.noLeader}`);
  await startStranded(logger, host.lost);
  assert.deepEqual(host.started, [ID]);
});

Deno.test("a dropped network is reported with its cause, also after the next start has erased the error", async () => {
  const host = hostWith("back", "shop");
  await host.beginStart();
  await host.failStart(PORT_TAKEN, "shop");
  // No comparison runs between the two starts.
  await host.beginStart();
  await host.finishStart();
  host.restartAgent();
  assert.equal(
    host.lack(),
    "running without the network shop, which Docker dropped after a failed start (Bind for " +
      "0.0.0.0:8080 failed: port is already allocated). Fix the cause. Remove the container, and run it again",
  );

  host.web.NetworkSettings.Networks.shop = { NetworkID: "", EndpointID: "shop" };
  assert.equal(host.lack(), undefined);
});

Deno.test("no advice starts a container without its network, not even that for its sidecar", async () => {
  const host = hostWith("shop");
  await host.failStart(PORT_TAKEN, "shop");
  assert.match(host.lack(), /port is already allocated.* Remove the container, and run it again$/);
  const HostConfig = { NetworkMode: "container:web" };
  const sidecar = { ...host.web, HostConfig, State: { Status: "running", Error: "" } };
  assert.match(host.lack(sidecar), /Recreate both containers$/);
});

Deno.test("a failed start that drops nothing shows its cause, and is forgotten after the next start", async () => {
  const host = hostWith("shop");
  await host.beginStart();
  assert.equal(host.disk.has(LOST_NETWORKS_FILE), false);
  await host.failStart(`${"a wordy layer: ".repeat(40)}no space left on device`);
  assert.match(
    host.lack(),
    /no space left on device\)\. Fix the cause, then run `docker start web`/,
  );

  await host.beginStart();
  await host.finishStart();
  delete host.web.NetworkSettings.Networks.shop;
  assert.equal(host.lack(), undefined);
});

Deno.test("a network that was given by its id is not lost when Docker replaces that with its name", async () => {
  const host = hostWith(NETWORKS[1].Id.slice(0, 12));
  await host.beginStart();
  host.web.NetworkSettings.Networks = { shop: { NetworkID: "", EndpointID: "" } };
  await host.failStart(PORT_TAKEN);
  assert.match(host.lack(), /run `docker start web`/);
});
