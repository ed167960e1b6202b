import assert from "node:assert/strict";
import { decodeUtf8, encodeNews, walk } from "../base/mod.ts";
import { checkupOf } from "../health/mod.ts";
import {
  decodeSnapshot,
  encodeSnapshot,
  NOTHING_INSTALLED,
  project,
} from "../manager/state/mod.ts";
import { projectWhole } from "../manager/state/testing/projection.ts";
import { Level } from "../protocol/mod.ts";
import { Scene } from "./testing/cli_scene.ts";

const PATH = "/v1/networks/pos/devices";
const [ONE, OTHER, SECRET] = ["E", "I", "M"].map((letter) => `${letter.repeat(43)}=`);

async function pos(level?: number) {
  const scene = new Scene(level);
  await scene.must("network create pos");
  await scene.must("device enable pos --node host2 --public vpn.example.com");
  return scene;
}

const storedKey = (state, name = "alice") =>
  [...state.devices.values()][0].named(name)?.presharedKey;
const snapshotOf = ({ control }) => decodeUtf8(encodeSnapshot(control.state));

/** Runs a command that issues a file. Returns that file's pre-shared key, and the notes. */
async function issue(scene, words) {
  const { code, stdout, stderr } = await scene.run(`device ${words} --output -`);
  assert.equal(code, 0, stderr);
  return { key: /^PresharedKey = (.*)$/m.exec(stdout)?.[1], stderr };
}

function projectionOf({ control: { state } }, hostname) {
  return projectWhole(
    state,
    [...state.nodes.values()].find(({ facts }) => facts.hostname === hostname).id,
  );
}

const devicesOn = (scene, hostname) =>
  projectionOf(scene, hostname).tunnels?.flatMap(({ devices }) => walk(devices)) ?? [];

async function doctorLine(scene) {
  const [access, { items }] = [
    (await scene.ask("GET", "/v1/networks/pos/device-access")).json,
    (await scene.ask("GET", PATH)).json,
  ];
  return checkupOf({ nowMs: scene.control.nowMs, devices: [{ access, items }] }).find((
    { subject },
  ) => subject === "devices");
}

Deno.test("each new file has its own pre-shared key, but with --public-key only on request", async () => {
  await using scene = await pos();
  const seen = new Set();
  for (
    const [words, hasKey] of [
      ["add pos alice", true],
      ["renew pos alice --new-key", true],
      ["renew pos alice --new-key --no-preshared-key", false],
      [`renew pos alice --public-key ${ONE}`, false],
      [`renew pos alice --public-key ${ONE} --preshared-key`, true],
      [`renew pos alice --public-key ${ONE} --preshared-key`, true],
      [`renew pos alice --public-key ${ONE} --no-preshared-key`, false],
      ["add pos bob --no-preshared-key", false],
      [`add pos carol --public-key ${OTHER} --preshared-key`, true],
    ]
  ) {
    const { key } = await issue(scene, words);
    const name = words.split(" ")[2];
    assert.deepEqual(
      [key !== undefined, key],
      [hasKey, storedKey(scene.control.state, name)],
      words,
    );
    assert.equal(
      devicesOn(scene, "host2").find((one) => one.name === name).preshared?.key,
      key,
      words,
    );
    assert.ok(!seen.has(key), words);
    if (hasKey) seen.add(key);
  }
  assert.match(await scene.must("device ls"), /PSK\n.*alice.* no\n.*bob.* no\n.*carol.* yes\n$/);
  const { config } = JSON.parse(await scene.must("device add pos dave --output - --json"));
  assert.ok(config.endsWith(`\nPresharedKey = ${storedKey(scene.control.state, "dave")}\n`));
});

Deno.test("a pre-shared key reaches the device host alone, and is in no response, event, export or log", async () => {
  await using scene = await pos();
  const request = {
    body: { name: "alice", publicKey: ONE, presharedKey: SECRET },
    headers: { "idempotency-key": "alice" },
  };
  const [first, replay] = [
    await scene.ask("POST", PATH, request),
    await scene.ask("POST", PATH, request),
  ];
  assert.deepEqual([first.json.hasPresharedKey, replay.json], [true, first.json]);
  const renewal = await scene.ask("POST", `${PATH}/renew`, {
    ...request,
    headers: { "idempotency-key": "again" },
  });
  assert.equal(renewal.status, 200);
  const shown = [first.text, renewal.text];
  for (
    const line of [
      "device renew pos alice",
      "device ls",
      "device inspect pos",
      "device inspect pos alice",
      "network inspect pos",
      "events",
      "export",
    ]
  ) {
    shown.push(await scene.must(`${line} --json`));
  }
  shown.push(
    JSON.stringify([scene.lines, projectionOf(scene, "host1"), projectionOf(scene, "host3")]),
  );
  assert.match(shown.join(), /added device alice/);
  assert.ok(!shown.join().includes(SECRET));
  assert.doesNotMatch(first.json.config, /PresharedKey/, "older commands refuse the line");
  assert.equal(devicesOn(scene, "host2")[0].preshared.key, SECRET);
  assert.equal(snapshotOf(scene).split(SECRET).length, 2, "no remembered response has a copy");
  await scene.must("device rm pos alice");
  assert.ok(!snapshotOf(scene).includes(SECRET));
});

Deno.test("a pre-shared key survives a renewal, a new key of the host, a move and a snapshot", async () => {
  await using scene = await pos();
  const { key } = await issue(scene, "add pos alice");
  for (const line of ["renew pos alice", "enable pos --new-key", "enable pos --node host3"]) {
    await scene.must(`device ${line}`);
  }
  assert.deepEqual([devicesOn(scene, "host2"), devicesOn(scene, "host3")[0].preshared.key], [
    [],
    key,
  ]);
  assert.equal(storedKey(decodeSnapshot(encodeSnapshot(scene.control.state))), key);
});

Deno.test("a new file without the device's pre-shared key always comes with a warning", async () => {
  await using scene = await pos();
  const { key } = await issue(scene, `add pos alice --public-key ${ONE} --preshared-key`);
  assert.match(
    (await issue(scene, `renew pos alice --public-key ${ONE}`)).stderr,
    /keeps its pre-shared key.*Copy the PresharedKey line/,
  );
  assert.equal(storedKey(scene.control.state), key);
  // This is what the command of 0.8.0 sends for --new-key.
  const { json } = await scene.ask("POST", `${PATH}/renew`, {
    body: { name: "alice", publicKey: OTHER },
  });
  assert.match(json.warnings.join(), /alice no longer has a pre-shared key/);
  assert.deepEqual([json.hasPresharedKey, storedKey(scene.control.state)], [false, undefined]);
});

Deno.test("old managers or an old device host give a warning and a file without a pre-shared key", async () => {
  for (
    const [level, who] of [[Level.tenants, "all managers"], [undefined, "the device host host2"]]
  ) {
    await using scene = await pos(level);
    scene.control.setLevelOf("host2", Level.tenants);
    const { key, stderr } = await issue(scene, "add pos alice");
    assert.equal(key, undefined);
    assert.match(stderr, new RegExp(`no pre-shared key. To get one, upgrade ${who}`));
    await issue(scene, "renew pos alice --new-key --no-preshared-key");
    const demanded = await scene.run("device add pos bob --preshared-key");
    assert.equal(demanded.code, 1);
    assert.match(demanded.stderr, new RegExp(`Cannot issue a pre-shared key[^]*Upgrade ${who}`));
    for (const [path, name] of [[PATH, "bob"], [`${PATH}/renew`, "alice"]]) {
      const { json } = await scene.ask("POST", path, {
        body: { name, publicKey: ONE, presharedKey: SECRET },
      });
      assert.match(json.detail, /^A pre-shared key .* level/, path);
    }
    assert.ok(!snapshotOf(scene).includes(SECRET));
  }
});

Deno.test("a host before 0.9.0 never admits a device without its pre-shared key, and nothing hides that", async () => {
  await using scene = await pos();
  const { key } = await issue(scene, "add pos alice");
  await issue(scene, "add pos bob --no-preshared-key");
  // Such a host reads only this field, also from a projection that a newer program has stored.
  const admittedByOldHost = (host) =>
    devicesOn(scene, host).filter(({ expiresAtMs }) => expiresAtMs > 0).map(({ name }) => name);
  assert.deepEqual(admittedByOldHost("host2"), ["bob"]);

  scene.control.setLevelOf("host3", Level.tenants);
  const { revision } = scene.control.state;
  const refused = await scene.run("device enable pos --node host3");
  assert.match(
    refused.stderr,
    /host3 runs a release before 0.9.0.*could not connect: alice\. .*--force/,
  );
  assert.deepEqual([refused.code === 0, scene.control.state.revision], [false, revision]);
  assert.match(
    (await scene.run("device enable pos --node host3 --force")).stderr,
    /cannot connect: alice\. /,
  );
  assert.deepEqual(admittedByOldHost("host3"), ["bob"]);
  assert.match((await scene.run("device renew pos alice")).stderr, /alice cannot connect/);
  assert.partialDeepStrictEqual(await doctorLine(scene), {
    state: "bad",
    notices: [{ title: "alice cannot connect to pos" }],
  });

  scene.control.upgradeAll();
  assert.equal((await doctorLine(scene)).state, "ok");
  assert.equal(storedKey(scene.control.state), key);
});

Deno.test("following doctor's advice gives a device a pre-shared key, and does not extend its access", async () => {
  await using scene = await pos();
  const { json: { expiresAt } } = await scene.ask("POST", PATH, {
    body: { name: "alice", publicKey: ONE },
  });
  scene.control.nowMs += 86_400_000;
  await scene.must((await doctorLine(scene)).notes[0].command.replace("agent ", ""));
  assert.equal((await doctorLine(scene)).notes, undefined);
  assert.equal((await scene.ask("GET", PATH)).json.items[0].expiresAt, expiresAt);
});

Deno.test("a bad pre-shared key or option is refused without quoting the key, and changes nothing", async () => {
  await using scene = await pos();
  await issue(scene, "add pos alice");
  const { revision } = scene.control.state;
  for (
    const presharedKey of [
      "",
      SECRET.slice(1),
      `${SECRET}\n`,
      `${"A".repeat(43)}=`,
      SECRET + SECRET,
    ]
  ) {
    const { json, text } = await scene.ask("POST", PATH, {
      body: { name: "bob", publicKey: ONE, presharedKey },
    });
    assert.equal(json.field, "/presharedKey", presharedKey);
    assert.doesNotMatch(text, /MMMM/);
  }
  const alone = await scene.ask("POST", `${PATH}/renew`, {
    body: { name: "alice", presharedKey: SECRET },
  });
  assert.match(alone.json.detail, /only with a new file/);
  assert.match(
    (await scene.run("device renew pos alice --preshared-key")).stderr,
    /only with a new file/,
  );
  assert.match(
    (await scene.run("device add pos bob --preshared-key --no-preshared-key")).stderr,
    /cannot be combined/,
  );
  const { stderr } = await scene.run(`device add pos bob --preshared-key ${SECRET}`);
  assert.match(stderr, /takes no value/);
  assert.doesNotMatch(stderr, /MMMM/);
  assert.match((await scene.run("device inspect pos alice")).stderr, /needs the PresharedKey line/);
  assert.deepEqual([scene.control.state.revision, scene.written], [revision, {}]);
});

Deno.test("a device host that has just fallen back gets no pre-shared key, although its stored level allows one", async () => {
  await using scene = await pos();
  const { key } = await issue(scene, "add pos alice");
  const { id } = projectionOf(scene, "host2").node;
  const sentTo = (level) => {
    const made = project(scene.control.state, id, NOTHING_INSTALLED, undefined, undefined, level);
    return decodeUtf8(encodeNews(made, null));
  };
  assert(sentTo(Level.applications).includes(key));
  assert(sentTo(0).includes('"alice"') && !sentTo(0).includes(key));
});

Deno.test("renewals remember --no-preshared-key until --preshared-key, and doctor accepts that choice", async () => {
  await using scene = await pos();
  for (const first of ["add pos alice", "renew pos alice --new-key"]) {
    await issue(scene, `${first} --no-preshared-key`);
    await scene.must("device renew pos alice");
    await issue(scene, `renew pos alice --public-key ${ONE}`);
    const { key, stderr } = await issue(scene, "renew pos alice --new-key --keep-expiry");
    assert.deepEqual([key, storedKey(scene.control.state)], [undefined, undefined]);
    assert.match(stderr, /As before, the file has no pre-shared key/);
    assert.equal((await doctorLine(scene)).notes, undefined);
    const [copy] = decodeSnapshot(encodeSnapshot(scene.control.state)).devices.values();
    assert(copy.named("alice").declinesPresharedKey);
    assert((await issue(scene, "renew pos alice --new-key --preshared-key")).key);
    assert((await issue(scene, "renew pos alice --new-key")).key);
  }
});

Deno.test("beside managers of 0.9.0 that choice is not stored, and the next file says that it has a key", async () => {
  await using scene = await pos(Level.applications);
  await issue(scene, "add pos alice --no-preshared-key");
  await issue(scene, "renew pos alice --new-key --no-preshared-key");
  assert.doesNotMatch(snapshotOf(scene), /declines/);
  const { key, stderr } = await issue(scene, "renew pos alice --new-key");
  assert(key);
  assert.match(stderr, /Unlike the old file, this one has a PresharedKey line/);
});
