import assert from "node:assert/strict";
import { driverMethods } from "../driver/driver.ts";
import { GatewayBridge } from "./gateway_bridge.ts";

const BY_HAND = { Id: "0123456789abcdef".repeat(4), Name: "docker_gwbridge", Driver: "bridge" };
const BRIDGE = "br-0123456789ab";
const named = (name) => ({ ...BY_HAND, Options: { "com.docker.network.bridge.name": name } });
const turn = () => new Promise((resolve) => setTimeout(resolve));

/** A host whose state directory outlasts its agents. While `networks` is null, dockerd is starting and does not answer. */
function scene(networks, bridges = []) {
  const stored = new Map();
  const host = { networks, bridges, stored, applied: [], waits: [], start };
  function start(more = {}) {
    host.applied = [];
    return new GatewayBridge({
      files: {
        read: (name) => stored.get(name) ?? null,
        write: (name, bytes) => stored.set(name, bytes),
        remove: (name) => stored.delete(name),
      },
      clock: {
        schedule(delayMs, callback) {
          host.waits.push(delayMs);
          const timer = setTimeout(callback);
          return () => clearTimeout(timer);
        },
      },
      kernel: { listBridges: () => ["docker0", ...host.bridges] },
      listNetworks: () => host.networks ? Promise.resolve(host.networks) : new Promise(() => {}),
      apply: (name) => Promise.resolve(void host.applied.push(name)),
      ...more,
    });
  }
  return host;
}

Deno.test("the bridge is that of the network docker_gwbridge, whatever its name", async () => {
  for (
    const [networks, expected] of [
      [[BY_HAND], BRIDGE],
      [[named("")], BRIDGE],
      [[named("gw0")], "gw0"],
      [[{ ...BY_HAND, Name: "docker_gwbridge2" }], "docker_gwbridge"],
      [[], "docker_gwbridge"],
    ]
  ) {
    const gateway = scene(networks).start();
    assert(await gateway.confirm());
    assert.equal(gateway.name, expected);
  }
});

Deno.test("a container waits until the filters are on a bridge that has just been replaced", async () => {
  const host = scene([named("docker_gwbridge")], ["docker_gwbridge"]);
  const filters = Promise.withResolvers();
  const gateway = host.start({ apply: () => filters.promise });
  await gateway.confirm();
  host.networks = [BY_HAND];
  const confirmed = gateway.confirm();
  assert.equal(await Promise.race([confirmed, turn().then(() => "waits")]), "waits");
  filters.resolve();
  assert(await confirmed);
  assert.equal(gateway.name, BRIDGE);
});

Deno.test("at boot the saved bridge holds, and only the first container waits for dockerd", async () => {
  const host = scene([BY_HAND], [BRIDGE]);
  await host.start().listNetworks();
  assert.equal(
    new TextDecoder().decode(host.stored.get("docker-gateway")),
    `{"bridge":"${BRIDGE}","others":[]}\n`,
  );
  host.networks = null;
  const gateway = host.start();
  assert.deepEqual(host.applied, [BRIDGE]);
  assert(await gateway.confirm() && await gateway.confirm());
  assert.deepEqual(host.waits, [1000, 0]);
});

Deno.test("while dockerd is silent, a container starts only if no unknown bridge can be the gateway's", async () => {
  for (
    const [title, before, bridges, expected] of [
      ["replaced", [BY_HAND], ["br-new"], null],
      ["created", [], ["br-compose", "br-new"], null],
      ["nothing saved", null, ["br-new"], null],
      ["nothing saved, Docker's own", null, ["br-compose", "docker_gwbridge"], "docker_gwbridge"],
      ["replaced by Docker's own", [BY_HAND], ["docker_gwbridge"], "docker_gwbridge"],
      ["removed", [BY_HAND], [], "docker_gwbridge"],
      ["never needed", [], ["br-compose"], "docker_gwbridge"],
      ["beside a new bridge", [BY_HAND], [BRIDGE, "br-new"], BRIDGE],
    ]
  ) {
    const host = scene(before, ["br-compose"]);
    if (before) await host.start().listNetworks();
    Object.assign(host, { networks: null, bridges });
    const gateway = host.start();
    assert.equal(await gateway.confirm() ? gateway.name : null, expected, title);
  }
});

Deno.test("a late answer does not undo a newer one", async () => {
  const answers = [Promise.withResolvers(), Promise.withResolvers()];
  const open = [...answers];
  const gateway = scene(null).start({ listNetworks: () => open.shift().promise });
  const [first, second] = [gateway.listNetworks(), gateway.listNetworks()];
  answers[1].resolve([BY_HAND]);
  await second;
  answers[0].resolve([]);
  await first;
  assert.equal(gateway.name, BRIDGE);
});

Deno.test("the driver gives no address while the bridge is unknown", async () => {
  const calls = [];
  const host = { gateway: { confirm: () => Promise.resolve(false) } };
  const listener = { requireHarmless() {}, onStranded: () => calls.push("stranded") };
  const request = driverMethods(host, listener)["IpamDriver.RequestAddress"];
  await assert.rejects(request({ PoolID: "shop", Address: "" }), /which bridge .* docker_gwbridge/);
  assert.deepEqual(calls, ["stranded"]);
});
