import assert from "node:assert/strict";
import { encodeEdits } from "../../../base/mod.ts";
import { Level } from "../../../protocol/mod.ts";
import { hashOf, idOf } from "../testing/conversation.ts";
import { NOTHING_INSTALLED, project } from "../mod.ts";
import { begin } from "../testing/generators.ts";
import { projected } from "../testing/projection.ts";
import { assertDone, assertRefused } from "../testing/routes.ts";

const RANGE = "10.63.0.0/20";
const networkId = idOf("e");
const keyOf = (text) => Uint8Array.fromBase64(hashOf(text), { alphabet: "base64url" }).toBase64();
const keys = { privateKey: keyOf("private"), publicKey: keyOf("public") };

/** Further verbs for a conversation, all about the encrypted network `e`. */
const VERBS = {
  enable: (
    host,
    range,
  ) => ["devices.enable", {
    nodeId: idOf(host),
    publicHost: "vpn.example.com",
    keys,
    ...(range && { range }),
  }],
  disable: () => ["devices.disable", { force: true }],
  add: (name, group = "staff") => [
    "device.add",
    {
      id: idOf(name),
      name,
      group,
      publicKey: keyOf(name),
      dns: true,
      lifetimeMs: 60_000,
      operatorId: null,
    },
  ],
  renew: (name) => ["device.renew", { name, operatorId: null }],
  resume: (name) => ["device.renew", { name, operatorId: null, keepExpiry: true }],
  end: (name, reason, renewedAtMs) => [
    "device.end",
    { id: idOf(name), name, reason, renewedAtMs: Number(renewedAtMs) },
  ],
  rm: (name) => ["device.remove", { name }],
};

function after(...lines) {
  const talk = begin(Level.unattended);
  const command = talk.command.bind(talk);
  talk.command = (verb, words) => {
    const [kind, body] = VERBS[verb]?.(...words) ?? [];
    return kind ? { kind, body: { networkId, ...body } } : command(verb, words);
  };
  assertDone(talk, "change e default=deny", "endpoint e/db@host1", ...lines);
  return talk;
}

const RAISE = [`describe host1 level=${Level.tenants}`, `raise ${Level.tenants}`];
const RECOVER = "recover next keep=host1 secrets=fresh";
const YEAR_MS = 365 * 86_400_000;

const aliceOf = (talk) => devicesOf(talk).named("alice");
const end = (talk, reason) => assertDone(talk, `end alice ${reason} ${aliceOf(talk).renewedAtMs}`);
/** When host2, which still runs 0.7.0, cuts alice off. */
const expiryOnHost = (talk) => tunnelOf(talk, "host2").devices[0].expiresAtMs;
const devicesOf = (talk) => talk.state.devices.get(networkId);
const tunnelOf = (talk, host) => projected(talk, host).tunnels?.[0];
const sourcesOf = (talk, host = "host1") =>
  projected(talk, host).networks[0].rules.rules.map(({ from }) => from.prefix).sort();

Deno.test("only the device host learns the key and the devices, and an older spoke gets a route and subnets", () => {
  const talk = after(
    "token shop spoke=shop",
    `join box token=shop site=shop level=${Level.fleets}`,
    "change e allow=host1,host2,box",
    "endpoint e/till@box",
    "enable host2",
    "add alice",
    "rule e device:alice spoke:till",
  );
  const { privateKey, devices, endpointId } = tunnelOf(talk, "host2");
  assert.deepEqual([privateKey, devices[0].ip], [keys.privateKey, "10.63.0.1"]);
  for (const host of ["host1", "host3", "box"]) {
    const text = JSON.stringify(projected(talk, host));
    assert.ok(!text.includes(privateKey) && !text.includes("alice"), host);
    assert.deepEqual(projected(talk, host).behindEndpoints, [RANGE]);
  }
  assert.deepEqual(sourcesOf(talk, "box"), ["10.63.0.1/32"]);
  assert.deepEqual(projected(talk, "box").networks[0].routes, [{
    prefix: RANGE,
    endpointId,
    nodeId: idOf("host2"),
    via: "agent-devices",
  }]);
  assertRefused(talk, "enable box", /is in a spoke/);
  assertDone(talk, `describe host2 level=${Level.fleets}`);
  assert.equal(tunnelOf(talk, "host2"), undefined);
});

Deno.test("a selector allows nothing until it matches, and a removed device leaves neither rules nor its address", () => {
  const talk = after(...["alice", "staff", "any"].map((one) => `rule e device:${one} db`));
  assert.deepEqual(sourcesOf(talk), []);
  assertDone(talk, "enable host2", "add bob guests", "add alice");
  assert.deepEqual(sourcesOf(talk), [RANGE, "10.63.1.0/24", "10.63.1.1/32"]);
  assertDone(talk, "rm alice", "add alice");
  assert.deepEqual(sourcesOf(talk), [RANGE, "10.63.1.0/24"]);
  assert.equal(devicesOf(talk).named("alice").ip, "10.63.1.2");
  assertDone(talk, "disable");
  assert.deepEqual(sourcesOf(talk), []);
  assertDone(talk, `route a ${RANGE} vpn@host1`);
});

Deno.test("no workload takes the gateway's endpoint, name or port", () => {
  const talk = after("endpoint a/vpn@host3 ports=51820:1/udp", "enable host2");
  const id = devicesOf(talk).gateway.endpointId;
  const thief = { id: idOf("thief"), networkId, nodeId: idOf("host2"), name: "agent-devices" };
  const silentNodes = [idOf("host2")];
  const { revision } = talk.state;
  for (
    const [kind, body, code] of [
      ["endpoints.delete", { ids: [id] }, "in-use"],
      ["endpoint.rename", { id, name: "other" }, "in-use"],
      ["endpoints.create", { endpoints: [thief], silentNodes }, "name-taken"],
      ["endpoint.rename", { id: idOf("db"), aliases: [thief.name], silentNodes }, "name-taken"],
      ["places.report", { nodeId: idOf("host2"), stopped: [id], released: [] }, undefined],
    ]
  ) assert.equal(talk.apply({ kind, body }).outcome.rejection?.code, code, kind);
  assert.equal(talk.state.revision, revision);
  assertRefused(talk, "endpoint a/x@host2 ports=51820:1/udp", /used by the devices of e/);
  assertRefused(talk, "enable host3", /port-taken/);
  assertDone(talk, "change e allow=host1,host2", "place host2 site=shop");
  assertRefused(talk, "site shop spoke force=yes", /serves the devices of e/);
});

Deno.test("a move takes key, devices and route along, and the former host counts until it lets go", () => {
  const talk = after("enable host2", "add alice");
  const before = tunnelOf(talk, "host2");
  assertDone(talk, "enable host3");
  const { endpointId, devices, privateKey } = tunnelOf(talk, "host3");
  assert.deepEqual([devices, privateKey, tunnelOf(talk, "host2")], [
    before.devices,
    before.privateKey,
    undefined,
  ]);
  assert.equal(projected(talk, "host1").networks[0].routes[0].endpointId, endpointId);
  assert.equal(talk.state.tunnelHostsOf(networkId).length, 2);
  talk.apply({
    kind: "places.report",
    body: { nodeId: idOf("host2"), stopped: [], released: [before.endpointId] },
  });
  assert.deepEqual(talk.state.tunnelHostsOf(networkId), [idOf("host3")]);
});

Deno.test("the network keeps its range and its devices when the device host is removed", () => {
  const talk = after("enable host2", "add alice", "remove host2");
  assert.ok(projected(talk, "host1").subnets.includes(RANGE));
  assertRefused(talk, "route e 10.63.0.0/24 vpn@host3", /device range/);
  assertRefused(talk, "set addressPool=10.63.0.0/16", /device range/);
  assertDone(talk, "add bob", "enable host3");
  assert.equal(tunnelOf(talk, "host3").devices.length, 2);
});

Deno.test("a replacement inherits the tunnel, unless it is too old or an operator made its token", () => {
  for (
    const [level, operatorId, inherits] of [[13, undefined, true], [12, undefined, false], [
      13,
      idOf("ann"),
      false,
    ]]
  ) {
    const talk = after("enable host2", "add alice");
    const ann = {
      id: idOf("ann"),
      name: "ann",
      role: "operator",
      secretHash: hashOf("ann"),
      lifetimeMs: 86_400_000,
    };
    talk.apply({ kind: "operator.create", body: ann });
    talk.apply({ kind: "operator.login", body: { id: ann.id, spkiHash: hashOf("key") } });
    const { kind, body } = talk.command("token", ["spare", "replaces=host2", "uses=1"]);
    talk.apply({ kind, body: { ...body, ...(operatorId && { operatorId }) } });
    assertDone(talk, `join host4 token=spare level=${level}`);
    assert.equal(tunnelOf(talk, "host4") !== undefined, inherits);
    assert.equal(talk.state.routes().length, inherits ? 1 : 0);
  }
});

Deno.test("a recovery expires every device until it is renewed, and lifts no block", () => {
  const talk = after("enable host2", "add alice");
  const [before] = tunnelOf(talk, "host2").devices;
  assertDone(talk, "recover next keep=host1 secrets=fresh");
  assert.deepEqual(tunnelOf(talk, "host2").devices, [{ ...before, expiresAtMs: 0 }]);
  assertDone(talk, "renew alice");
  const [renewed] = tunnelOf(talk, "host2").devices;
  assert.equal(renewed.expiresAtMs, talk.state.timeMs + 60_000);
  assert.ok(renewed.renewedAtMs > before.renewedAtMs);
});

Deno.test("a full group or range is refused, and a group's prefix is reused only without devices and rules", () => {
  const talk = after("enable host2 10.63.0.0/24", "add alice");
  assertRefused(talk, "add bob guests", /no room for another group/);
  assertDone(talk, "rule e device:staff db", "rm alice");
  assertRefused(talk, "add bob guests", /no room for another group/);
  assertDone(talk, "unrule e device:staff db");
  for (let at = 0; at < 254; at++) talk.say(`add d${at} guests`);
  assert.equal(devicesOf(talk).named("d253").ip, "10.63.0.1");
  assertRefused(talk, "add bob guests", /is full/);
});

Deno.test("device 1,000 changes one projection, by less than a kilobyte", () => {
  const talk = after("enable host2", "rule e device:g0 db");
  for (let at = 1; at < 1000; at++) talk.say(`add d${at} g${at % 4}`);
  const sent = () => project(talk.state, idOf("host2"), NOTHING_INSTALLED);
  const before = sent();
  const { changed } = talk.apply(talk.command("add", ["last", "g0"]));
  assert.deepEqual([devicesOf(talk).size, [...changed.nodes], changed.allNodes], [1000, [
    idOf("host2"),
  ], false]);
  const { length } = encodeEdits(sent(), before);
  assert.ok(length < 1000, `${length} bytes`);
});

Deno.test("a former device host also counts when hosts do not work offline", () => {
  const talk = after("set workAlone=off", "enable host2", "enable host3");
  assert.equal(talk.state.tunnelHostsOf(networkId).length, 2);
  const released = projected(talk, "host2").revoked;
  talk.apply({ kind: "places.report", body: { nodeId: idOf("host2"), stopped: [], released } });
  assert.deepEqual(talk.state.tunnelHostsOf(networkId), [idOf("host3")]);
});

Deno.test("rm refuses a group, even one with the name of a removed device", () => {
  const talk = after("enable host2", "add guests", "rm guests", "add bob guests");
  assertRefused(talk, "rm guests", /is a group/);
});

Deno.test("a device can take the name of a group that has neither devices nor rules", () => {
  const talk = after("enable host2", "add staff alice", "rule e device:alice db", "rm staff");
  assertRefused(talk, "add alice", /cannot both be called alice/);
  assertDone(talk, "unrule e device:alice db", "add alice", "rule e device:alice db");
  assert.deepEqual(sourcesOf(talk), ["10.63.1.1/32"]);
  assertRefused(talk, "add bob alice", /cannot both be called alice/);
});

Deno.test("an expiry is stored by steady time alone, and no clock undoes it", () => {
  const talk = after(...RAISE, "enable host2", "add alice");
  talk.clockAheadMs = YEAR_MS;
  end(talk, "expired");
  assert.equal(aliceOf(talk).ended, undefined);
  talk.clockAheadMs = -YEAR_MS;
  talk.say("wait 60");
  end(talk, "expired");
  assert.equal(expiryOnHost(talk), 0);
  assertDone(talk, "resume alice");
  assert.equal(expiryOnHost(talk), 0);
  assertDone(talk, "renew alice");
  assert.equal(expiryOnHost(talk), talk.state.timeMs + 60_000);
});

Deno.test("a stored block lasts until a renewal, which is later than it under any clock", () => {
  const talk = after(...RAISE, "enable host2", "add alice");
  const { renewedAtMs, expiresAtMs } = aliceOf(talk);
  talk.say("wait 10");
  end(talk, "blocked");
  const blockedAtMs = talk.state.timeMs;
  talk.clockAheadMs = -YEAR_MS;
  assertDone(talk, RECOVER);
  assert.deepEqual([expiryOnHost(talk), aliceOf(talk).ended.reason], [0, "blocked"]);
  assertDone(talk, "resume alice", `end alice blocked ${renewedAtMs}`);
  assert.equal(expiryOnHost(talk), expiresAtMs, "the report of the block was outdated");
  assert.ok(aliceOf(talk).renewedAtMs > blockedAtMs);
});

Deno.test("a recovery keeps the end date, also one that level 13 has overwritten", () => {
  for (const lines of [[...RAISE, RECOVER], [RECOVER, ...RAISE]]) {
    const talk = after("enable host2", "add alice");
    const { expiresAtMs } = aliceOf(talk);
    talk.say("wait 10");
    assertDone(talk, ...lines);
    assert.equal(expiryOnHost(talk), 0);
    assertDone(talk, "resume alice");
    assert.equal(expiryOnHost(talk), expiresAtMs);
  }
});

Deno.test("a device of level 13 gets a deadline that a wrong clock never brings forward", () => {
  for (
    const [waitS, clockAheadMs, leftMs] of [
      [20, 0, 40_000],
      [20, YEAR_MS, 40_000],
      [20, -YEAR_MS, 60_000],
      [70, 0, 0],
    ]
  ) {
    const talk = after("enable host2", "add alice");
    const before = expiryOnHost(talk);
    assert.ok(!("expiresSteadyMs" in aliceOf(talk)));
    talk.say(`wait ${waitS}`);
    talk.clockAheadMs = clockAheadMs;
    assertDone(talk, ...RAISE);
    assert.equal(aliceOf(talk).expiresSteadyMs - talk.state.now.steadyMs, leftMs);
    assert.equal(expiryOnHost(talk), before);
  }
});

Deno.test("a block that a move at level 13 turned into an expiry ends at the upgrade", () => {
  const talk = after("enable host3", "add alice");
  const { kind, body } = talk.command("enable", ["host2"]);
  talk.apply({ kind, body: { ...body, expire: ["alice"] } });
  assert.equal(expiryOnHost(talk), aliceOf(talk).renewedAtMs);
  talk.clockAheadMs = -YEAR_MS;
  assertDone(talk, ...RAISE);
  end(talk, "expired");
  assert.equal(expiryOnHost(talk), 0);
});
