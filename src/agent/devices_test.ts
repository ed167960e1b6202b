import assert from "node:assert/strict";
import { createPrivateKey, createPublicKey } from "node:crypto";
import jsQR from "jsqr";
import { decodeUtf8 } from "../base/mod.ts";
import { formatQrCode } from "../clients/cli/commands/device/qr_code.ts";
import { ofDevices } from "../host/metrics/device_families.ts";
import { viewOfCounts } from "../manager/api/routes/refused_connections.ts";
import { encodeSnapshot } from "../manager/state/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const ENABLE = "device enable pos --node host2 --public vpn.example.com";
const KEY = `${"E".repeat(43)}=`;

async function pos(...lines) {
  const scene = new Scene();
  for (const line of ["network create pos --default deny", ...lines]) await scene.must(line);
  return scene;
}

const devicesOf = ({ control }) => [...control.state.devices.values()][0];
const privateKeyIn = (file) => /^PrivateKey = (.{44})$/m.exec(file)[1];

async function assertRefused(scene, line, why) {
  const before = [scene.control.state.revision, { ...scene.written }];
  const { code, stderr } = await scene.run(line);
  assert.match(stderr, why, line);
  assert.notEqual(code, 0, line);
  assert.deepEqual([scene.control.state.revision, scene.written], before, line);
}

/** Draws the characters as a terminal would, and has jsQR read the picture. */
function scan(text) {
  const lines = text.split("\n").slice(0, -1);
  const [width, height] = [lines[0].length * 4, lines.length * 8];
  const pixels = new Uint8ClampedArray(width * height * 4).fill(255);
  for (let y = 0; y < height; y++) {
    for (let x = 0; x < width; x++) {
      const at = (y * width + x) * 4;
      if ((y % 8 < 4 ? "█▀" : "█▄").includes(lines[y >> 3][x >> 2])) pixels.fill(0, at, at + 3);
    }
  }
  return jsQR(pixels, width, height, { inversionAttempts: "dontInvert" })?.data;
}

Deno.test("a device's file has the private half of its registered key, and merged prefixes", async () => {
  await using scene = await pos(
    "route add pos 10.200.7.0/24 --node host3",
    "route add pos 10.201.0.0/16 --node host3",
    `${ENABLE} --cover 10.200.0.0/16`,
    "device add pos alice",
  );
  const file = scene.written["pos.conf"];
  assert.equal(
    file,
    `[Interface]
PrivateKey = ${privateKeyIn(file)}
Address = 10.63.0.1/32
DNS = 10.64.0.1, agent.internal
MTU = 1308
[Peer]
PublicKey = ${devicesOf(scene).gateway.keys.publicKey}
Endpoint = vpn.example.com:51820
AllowedIPs = 10.64.0.0/24, 10.200.0.0/15
PersistentKeepalive = 25
PresharedKey = ${devicesOf(scene).named("alice").presharedKey}
`,
  );
  const key = Buffer.concat([
    Buffer.from("302e020100300506032b656e04220420", "hex"),
    Buffer.from(privateKeyIn(file), "base64"),
  ]);
  const spki = createPublicKey(createPrivateKey({ key, format: "der", type: "pkcs8" })).export({
    format: "der",
    type: "spki",
  });
  assert.equal(devicesOf(scene).named("alice").publicKey, spki.subarray(-32).toString("base64"));
  await scene.must("device enable pos --public 2001:db8::1");
  const other = await scene.must(`device add pos bob --no-dns --public-key ${KEY} --output -`);
  assert.doesNotMatch(other, /^(DNS|PrivateKey|PresharedKey)/m);
  assert.match(other, /^Endpoint = \[2001:db8::1\]:51820$/m);
});

Deno.test("an independent decoder reads the QR code back to the same file", async () => {
  await using scene = await pos(ENABLE);
  const code = await scene.must("device add pos alice --qr --output a.conf");
  assert.equal(scan(code), scene.written["a.conf"]);
  assert.ok(code.indexOf("\n") <= 80);
  assert.match(scan(await scene.must("device add pos bob --qr")), /Address = 10.63.0.2/);
  assert.deepEqual(Object.keys(scene.written), ["a.conf"]);
});

Deno.test("a QR code that cannot be shown is refused before the device is added", async () => {
  await using scene = await pos(ENABLE);
  const routes = Array.from(
    { length: 200 },
    (_, at) => ({ prefix: `10.200.${at}.0/25`, node: "host3" }),
  );
  await scene.ask("PUT", "/v1/networks/pos/spec?force=true", { body: { name: "pos", routes } });
  await assertRefused(scene, "device add pos alice --qr", /too many prefixes/);
  await assert.rejects(formatQrCode("x".repeat(300), 40), /terminal has 40/);
});

Deno.test("no private key is in a view, an event, an export or the log, and a device's is not in the state", async () => {
  await using scene = await pos();
  const shown = [];
  for (
    const line of [
      ENABLE,
      "device add pos alice",
      "device renew pos alice",
      "device ls",
      "device inspect pos",
      "device inspect pos alice",
      "network inspect pos",
      "events",
      "export",
    ]
  ) shown.push(await scene.must(`${line} --json`));
  const text = shown.join() + JSON.stringify(scene.lines);
  const own = privateKeyIn(scene.written["pos.conf"]);
  assert.match(text, /added device alice[^]*renewed device alice/);
  assert.ok(!text.includes(devicesOf(scene).gateway.keys.privateKey));
  assert.ok(!(text + decodeUtf8(encodeSnapshot(scene.control.state))).includes(own));
});

Deno.test("enable changes nothing if the host cannot run the tunnel", async () => {
  await using scene = await pos();
  scene.control.askDeviceHost = (node, { ask, port }) =>
    ask === "preflight" && (port === 51820 || node.facts.hostname === "host3")
      ? { problem: "no luck" }
      : {};
  await assertRefused(scene, ENABLE, /host2 cannot host devices: no luck/);
  await scene.must(`${ENABLE} --port 443`);
  await assertRefused(scene, "device enable pos --port 51820", /host2 cannot host devices/);
  await assertRefused(scene, "device enable pos --node host3", /host3 cannot host devices/);
});

Deno.test("bad input names its cause, and changes nothing", async () => {
  await using scene = await pos(
    "network create lab",
    ENABLE,
    `device add pos alice --group staff --public-key ${KEY}`,
  );
  const lab = "device enable lab --node host2 --public a.example.com";
  for (
    const [line, why] of [
      ["device add lab bob", /not enabled on lab/],
      ["device enable lab", /--node/],
      ["device enable lab --node host2", /--public/],
      [`${lab}:443`, /includes a port/],
      [`${lab} --port 51820`, /used by the devices of pos/],
      [`${lab} --port 20001`, /cluster itself needs/],
      [`${lab} --range 10.63.1.0/24`, /overlaps the device range/],
      [`${lab} --range 10.65.0.0/24`, /overlaps the pool/],
      ["device enable pos --range 10.62.0.0/20", /disable devices first/],
      ...["127.0.0.1", "::1", "[::1]", "127.1", "localhost", "LocalHost.", "vpn.localhost"]
        .map((host) => [`device enable pos --public ${host}`, /that devices can reach/]),
      ["route add pos 10.200.0.0/24 --via agent-devices --node host2", /cannot be a router/],
      ["device enable pos --public a\nPostUp=x", /line|control|DNS name/],
      ["device enable pos --public 198.51.100.1 --cover 198.51.100.0/24", /tunnel's own address/],
      ["device add pos bob", /pos.conf already exists/],
      ["device add pos alice --qr", /already exists/],
      ["device add pos any --qr", /reserved/],
      ["device add pos staff --qr", /cannot both be called staff/],
      ["device add pos bob --group alice --qr", /cannot both be called alice/],
      ["device add pos bob --output b.conf --public-key abc", /a WireGuard key/],
      [`device add pos bob --output b.conf --public-key ${KEY}`, /belongs to alice/],
      ["device renew pos alice --qr", /--new-key/],
      [`device renew pos alice --new-key --public-key ${KEY} --output -`, /cannot be combined/],
      ["device renew pos alice --keep-expiry --expires 1d", /cannot be combined/],
      ["device rm pos alise", /no device "alise"/],
      ["device disable pos", /still has devices/],
      ["network rm pos", /agent device disable pos/],
      ["route rm pos 10.63.0.0/20", /serves the devices of pos/],
      ["route add pos 10.63.0.0/20 --via vpn --node host3 --standby", /device range/],
      ["rule add pos --from any --to device:alice", /cannot be a destination/],
      ["rule add pos --from device:alice --to outside:any", /no egress/],
    ]
  ) await assertRefused(scene, line, why);
  assert.match(await scene.must(lab), /:51821[^]*10\.63\.16\.0\/20/);
});

Deno.test("rm succeeds only once the device host has confirmed that revision, and can be repeated", async () => {
  await using scene = await pos(ENABLE, "device add pos alice");
  let applied = scene.control.state.revision;
  scene.control.askDeviceHost = (_, { revision }) =>
    revision !== null && revision <= applied ? {} : { problem: "it is away" };
  for (let attempt = 0; attempt < 2; attempt++) {
    const { code, stdout, stderr } = await scene.run("device rm pos alice");
    assert.deepEqual([code, stdout, devicesOf(scene).size], [1, "", 0]);
    assert.match(stderr, /may still be connected[^]*`agent device block pos alice` on host2/);
  }
  applied = scene.control.state.revision;
  assert.equal(await scene.must("device rm pos alice"), "alice\n");
  assert.match(
    (await scene.run("device disable pos")).stderr,
    /host2 has not confirmed that its tunnel is closed/,
  );
});

Deno.test("an unconfirmed disable can be repeated, and its host counts after devices are enabled again", async () => {
  await using scene = await pos(ENABLE);
  let answer = { problem: "it is away" };
  scene.control.askDeviceHost = ({ facts }) => facts.hostname === "host2" ? answer : {};
  await scene.run("device disable pos");
  await assertRefused(scene, "device disable pos", /host2 has not confirmed[^]*Repeat this/);
  await scene.must(ENABLE.replace("host2", "host3"));
  assert.match((await scene.run("device disable pos")).stderr, /host2 has not confirmed/);
  answer = {};
  assert.equal(await scene.must("device disable pos"), "pos\n");
});

Deno.test("a move stores the blocks of the old host, until the devices are renewed", async () => {
  await using scene = await pos(ENABLE, "device add pos alice", "device add pos bob --output -");
  const blockedId = devicesOf(scene).named("alice").id;
  scene.control.askDeviceHost = ({ facts }, { deviceIds }) => ({
    devices: deviceIds?.map((id) => (
      { id, handshakeAgeMs: null, isBlocked: facts.hostname === "host2" && id === blockedId }
    )),
  });
  const admitted = () =>
    devicesOf(scene).all().filter(({ ended }) => ended === undefined)
      .map(({ name }) => name).sort();
  const { stderr } = await scene.run("device enable pos --node host3");
  assert.deepEqual(admitted(), ["bob"]);
  assert.match(stderr, /alice was blocked/);
  assert.doesNotMatch(stderr, /did not report/);
  const stateOf = async (query) =>
    (await scene.ask("GET", `/v1/networks/pos/devices?name=alice${query}`)).json.items[0].state;
  assert.equal(await stateOf(""), "expired");
  assert.equal(JSON.parse(await scene.must("device inspect pos alice --json")).state, "blocked");
  assert.match((await scene.run("device enable pos --port 443")).stderr, /stale files: bob\./);
  assert.equal((await scene.ask("GET", "/v1/networks/pos")).json.devices.expiredCount, 0);
  assert.match((await scene.run("device renew pos alice")).stderr, /alice was blocked, and now/);
  assert.deepEqual(admitted(), ["alice", "bob"]);
});

Deno.test("after a move, rm also needs the former host, until that is removed", async () => {
  await using scene = await pos(ENABLE, "device add pos alice");
  scene.control.askDeviceHost = ({ facts }) =>
    facts.hostname === "host2" ? { problem: "it is away" } : {};
  assert.match(
    (await scene.run("device enable pos --node host3")).stderr,
    /host2 has not confirmed[^]*did not report its blocks[^]*Point vpn.example.com at host3/,
  );
  assert.match((await scene.run("device rm pos alice")).stderr, /block pos alice` on host2/);
  await scene.must("node rm host2");
  await scene.must("device rm pos alice");
  assert.match((await scene.run("node rm host3")).stderr, /device host of pos[^]*--new-key/);
});

Deno.test("each command that makes a file stale names the device", async () => {
  await using scene = await pos(`${ENABLE} --cover 10.200.0.0/16`, "device add pos alice");
  const spec =
    "networks:\n  - name: pos\n    routes:\n      - {prefix: 10.202.0.0/24, node: host3}\n";
  for (
    const [line, part] of [
      ["route add pos 10.200.7.0/24 --node host3"],
      ["device enable pos --node host1 --cover 10.200.0.0/16 --cover 172.20.0.0/16"],
      ["route add pos 10.201.0.0/24 --node host3", "prefixes"],
      ["network update pos --grow", "prefixes"],
      ["apply f", "prefixes"],
      ["device enable pos --port 443", "endpoint"],
      ["device enable pos --new-key", "key"],
    ]
  ) {
    const { code, stdout, stderr } = await scene.run(line, spec);
    assert.equal(code, 0, stderr);
    assert.equal(/stale files: alice/.test(stdout + stderr), part !== undefined, line);
    assert.deepEqual(
      JSON.parse(await scene.must("device renew pos alice --json")).stale,
      part ? [part] : [],
    );
    await scene.must("device renew pos alice --new-key --output -");
    assert.match(await scene.must("device ls"), /current +yes\n$/);
  }
  assert.ok(devicesOf(scene).gateway.profiles.length <= 2);
});

Deno.test("following the advice about a stale file does not extend access", async () => {
  await using scene = await pos(ENABLE, "device add pos alice --expires 30d");
  const alice = async () => JSON.parse(await scene.must("device inspect pos alice --json"));
  const { expiresAt } = await alice();
  scene.control.nowMs += 25 * 86_400_000;
  const { stderr } = await scene.run("route add pos 10.200.7.0/24 --node host3");
  const advice = /agent (device renew .*)/.exec(stderr)[1].replace("NAME", "alice");
  await scene.must(`${advice} --output -`);
  assert.partialDeepStrictEqual(await alice(), { expiresAt, state: "active" });
  assert.deepEqual((await alice()).stale, []);
  scene.control.nowMs += 5 * 86_400_000;
  assert.match((await scene.run(`${advice} --output -`)).stderr, /alice has expired. To extend/);
  await scene.must("device renew pos alice");
  assert.equal(Date.parse((await alice()).expiresAt), scene.control.nowMs + 30 * 86_400_000);
  assert.ok(!("keepExpiry" in scene.control.written.at(-1).command.body));
});

Deno.test("enable warns once about a port that keeps two tunnels from sharing a host", async () => {
  await using scene = await pos("network create lab", ENABLE);
  const warns = async (line) => /pos also use UDP port 51820/.test((await scene.run(line)).stderr);
  assert.ok(await warns("device enable lab --node host3 --public lab.example.com"));
  assert.ok(!await warns("device enable lab --cover 10.200.0.0/16"));
  assert.ok(!await warns("device enable lab --port 51821"));
});

Deno.test("a route that keeps source addresses names the device range, whichever comes first", async () => {
  const route = "route add pos 10.200.7.0/24 --node host3 --keep-source";
  for (const [first, second] of [[ENABLE, route], [route, ENABLE]]) {
    await using scene = await pos();
    assert.doesNotMatch((await scene.run(first)).stderr, /return route/);
    assert.match((await scene.run(second)).stderr, /return route for 10.63.0.0\/20/);
  }
});

Deno.test("an export applies without a change, and fits a cluster without devices", async () => {
  await using scene = await pos(
    ENABLE,
    "device add pos alice",
    "rule add pos --from device:alice --to db",
  );
  const { revision } = scene.control.state;
  const exported = await scene.must("export");
  assert.doesNotMatch(exported, /10\.63\./);
  await scene.must("apply f", exported);
  await scene.must("apply f", "networks:\n  - name: pos\n    routes: []\n");
  assert.equal(scene.control.state.revision, revision);
  await using fresh = new Scene();
  await fresh.must("apply f", exported);
  assert.match(await fresh.must("rule ls pos --json"), /Devices are not enabled on pos/);
});

Deno.test("operator rm names the devices that the operator added", async () => {
  await using scene = await pos(ENABLE, "device add pos alice");
  const { json: { id } } = await scene.ask("POST", "/v1/operators", {
    body: { name: "ann", role: "operator" },
  });
  const as = { kind: "operator", id, role: "operator" };
  await scene.ask("POST", "/v1/networks/pos/devices", {
    as,
    body: { name: "phone", publicKey: KEY },
  });
  assert.match((await scene.run("operator rm ann")).stderr, /agent device rm pos phone\n/);
});

Deno.test("lists and metrics show expiry, blocks and handshakes", async () => {
  await using scene = await pos(
    ENABLE,
    "device add pos alice",
    "device add pos bob --qr --expires 1s",
  );
  const nowMs = scene.control.stateTimeMs() + 5_000;
  scene.control.stateTimeMs = () => nowMs;
  const { id } = devicesOf(scene).named("alice");
  scene.control.askDeviceHost = () => ({
    devices: [{ id, handshakeAgeMs: 1000, receivedBytes: 1, sentBytes: 2, isBlocked: true }],
  });
  assert.match(
    await scene.must("device ls pos"),
    /alice .* blocked .* UTC .* UTC .*\n.*bob .* expired .* unknown/,
  );
  const { json } = await scene.ask("GET", "/v1/networks/pos/devices?name=alice&status=true");
  assert.equal(Date.parse(json.items[0].status.lastHandshakeAt), nowMs - 1000);
  const networks = (await scene.ask("GET", "/v1/networks")).json.items;
  assert.deepEqual([...ofDevices({ networks })].join("").match(/^agent_.*/gm), [
    'agent_network_devices{network="pos",state="valid"} 1',
    'agent_network_devices{network="pos",state="expired"} 1',
    'agent_network_stale_devices{network="pos"} 0',
  ]);
});

Deno.test("a refused connection suggests a rule for the device, and never one for its address", async () => {
  await using scene = await pos(
    ENABLE,
    "device add pos alice",
    "rule add pos --from device:default --to any --port 80",
  );
  const { state } = scene.control;
  const refused = [["10.63.0.1", "10.200.0.1", 22], ["10.63.0.1", "10.200.0.1", 80], [
    "10.63.0.9",
    "10.200.0.1",
    22,
  ], ["10.200.0.1", "10.63.0.1", 22]]
    .map(([source, destination, port]) => ({ source, destination, port, protocol: 6, count: 1 }));
  const view = viewOfCounts(state, state.networkByName("pos"), {
    refused,
    refusedCount: 4,
    allowed: {},
    uncounted: [],
  });
  assert.deepEqual(view.refused.map(({ command, advice }) => command ?? advice), [
    "agent rule add pos --from device:alice --to 10.200.0.1/32 --port 22/tcp",
    "The device has been removed",
    "No rule can allow a connection to a device",
  ]);
});

Deno.test("a rule for connections to a device's address gets a warning", async () => {
  await using scene = await pos(ENABLE);
  for (
    const [ends, warns] of [["any --to 10.63.0.1", true], ["any --to 10.63.0.0/16", false], [
      "10.63.0.1 --to any",
      false,
    ]]
  ) {
    const output = await scene.must(`rule add pos --from ${ends} --json`);
    assert.equal(output.includes("accept no connections"), warns, ends);
  }
});
