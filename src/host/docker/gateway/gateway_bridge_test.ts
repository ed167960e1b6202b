import assert from "node:assert/strict";
import { driverMethods } from "../driver/driver.ts";
import { GatewayBridge } from "./gateway_bridge.ts";
import { findGatewayFaults } from "./settings.ts";

const BY_HAND = {
  Id: "0123456789abcdef".repeat(4),
  Name: "docker_gwbridge",
  Driver: "bridge",
  IPAM: {},
};
const BRIDGE = "br-0123456789ab";
const named = (name) => ({ ...BY_HAND, Options: { "com.docker.network.bridge.name": name } });
const turn = () => new Promise((resolve) => setTimeout(resolve));

/** A host whose state directory outlasts its agents. While `networks` is null, dockerd is starting and does not answer. */
function scene(networks, bridges = []) {
  const stored = new Map();
  const host = { networks, bridges, stored, applied: [], waits: [], created: [], start };
  function start(more = {}) {
    host.applied = [];
    let listener;
    const listNetworks = async () => {
      listener.onNetworks(await (host.networks ?? new Promise(() => {})));
    };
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
      view: { isLive: false, listNetworks, watch: (one) => listener = one },
      hasDefaults: () => host.hasDefaults,
      createNetwork(Name, settings) {
        host.created.push(settings);
        if (host.refuses?.(settings)) return Promise.reject(new Error("Pool overlaps"));
        return Promise.resolve(host.networks = [{ ...BY_HAND, Name, ...settings }]);
      },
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
  await host.start().confirm();
  const { bridge, others } = JSON.parse(
    new TextDecoder().decode(host.stored.get("docker-gateway")),
  );
  assert.deepEqual([bridge, others], [BRIDGE, []], "0.9.0 reads these two fields");
  host.waits = [];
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
    if (before) await host.start().confirm();
    Object.assign(host, { networks: null, bridges });
    const gateway = host.start();
    assert.equal(await gateway.confirm() ? gateway.name : null, expected, title);
  }
});

const MOVED = {
  ...named("gw0"),
  Labels: { team: "net" },
  IPAM: { Config: [{ Subnet: "172.31.0.0/24" }] },
};

/** A host whose agent has seen this network, and has restarted after a prune. */
async function afterPrune(network) {
  const host = scene(network ? [network] : []);
  await host.start().confirm();
  host.networks = [];
  return host;
}

Deno.test("a pruned network returns with its settings, and only for a container", async () => {
  const host = await afterPrune(MOVED);
  const gateway = host.start();
  await gateway.confirm();
  assert.deepEqual(host.created, []);
  await Promise.all([gateway.provide(), gateway.provide()]);
  await gateway.provide();
  assert.equal(host.created.length, 1);
  const { IPAM, Options, Labels } = host.networks[0];
  assert.deepEqual({ ...BY_HAND, IPAM, Options, Labels }, MOVED);
  assert.equal(host.applied.at(-1), "gw0");
});

Deno.test("its options return even if its subnet is taken, and otherwise no container starts", async () => {
  const host = await afterPrune(MOVED);
  const gateway = host.start();
  await gateway.confirm();
  host.refuses = () => true;
  await assert.rejects(gateway.provide(), /cannot create .* docker_gwbridge.*Pool overlaps/);
  host.refuses = ({ IPAM }) => IPAM !== undefined;
  await gateway.provide();
  assert.deepEqual(host.networks[0].Options, MOVED.Options);
});

Deno.test("at boot, dockerd may create the network only if that loses no setting", async () => {
  for (
    const [network, hasDefaults, bridges, isRefused] of [
      [null, false, [], false],
      [null, true, [], true],
      [MOVED, false, [], true],
      [MOVED, true, ["gw0"], false],
    ]
  ) {
    const host = Object.assign(await afterPrune(network), { networks: null, hasDefaults, bridges });
    const gateway = host.start();
    assert(await gateway.confirm());
    if (isRefused) await assert.rejects(gateway.provide(), /while dockerd is starting/);
    else await gateway.provide();
  }
});

Deno.test("an existing network is reported if it contradicts the host's defaults", () => {
  const [BINDING, MTU] = ["bridge.host_binding_ipv4", "driver.mtu"].map((one) =>
    `com.docker.network.${one}`
  );
  for (
    const [network, defaults, expected] of [
      [BY_HAND, {}, []],
      [BY_HAND, { [MTU]: "1500" }, []],
      [{ ...BY_HAND, Options: { [MTU]: "1400" } }, { [MTU]: "1400" }, []],
      [BY_HAND, { [MTU]: "1400" }, ["gateway-defaults"]],
      [BY_HAND, { [BINDING]: "127.0.0.1" }, ["gateway-defaults"]],
      [{ ...BY_HAND, Labels: { "agent.override-defaults": "true" } }, { [MTU]: "1400" }, []],
      [{ ...BY_HAND, Driver: "macvlan" }, {}, ["gateway-driver"]],
    ]
  ) assert.deepEqual(findGatewayFaults([network], defaults).map(({ code }) => code), expected);
});

Deno.test("the driver gives no address while the bridge is unknown", async () => {
  const calls = [];
  const host = { gateway: { confirm: () => Promise.resolve(false) } };
  const listener = { harmOf() {}, onRefused: () => calls.push("refused") };
  const request = driverMethods(host, listener)["IpamDriver.RequestAddress"];
  await assert.rejects(request({ PoolID: "shop", Address: "" }), /which bridge .* docker_gwbridge/);
  assert.deepEqual(calls, ["refused"]);
});
