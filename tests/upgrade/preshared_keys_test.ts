// needs: root vxlan nft wireguard by-name
// uses: 34d4bf0b
/** Real `wg-quick` clients. Alice's file is from 0.8.0, and her traffic shows that a silent bob was really refused. */
import assert from "node:assert/strict";
import { inSteps, prints, reaches } from "../e2e/devices/scene.ts";
import { AGENT } from "../lab/cluster/cluster.ts";
import { powerCycle } from "../lab/cluster/power.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { Laptop, onLan, WG } from "../lab/sites/laptop.ts";
import { withWorld } from "../lab/sites/world.ts";
import { Talks } from "../lab/traffic/talks.ts";
import { Level, OWN_LEVEL } from "../../src/protocol/mod.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

const layout = { cloud: { nat: "public", hosts: 2 }, cafe: { nat: "random", hosts: 0 } };
const VPN = "vpn.example.com";
const IN_TUNNEL = `ip netns exec agent-pos.devices ${WG}`;
const KEY_LINE = /^PresharedKey = (.*)\n/m;

const keyIn = (file) => KEY_LINE.exec(file)?.[1];
const withoutKey = (file) => file.replace(KEY_LINE, "");

async function setUp(world) {
  const old = await releasedProgram("34d4bf0b");
  const [manager, gate] = world.hosts;
  const cluster = await MixedCluster.form(world.hosts, old, 1);
  /** Runs a command of the host's own program. */
  const run = (host, line) => cluster.must(host, ...line.split(" "));
  await manager.createNetwork("pos");
  // Workloads do not survive a power cut, so the target is on the other host.
  const api = await manager.addWorkload("api", ["pos"], { name: "api" });
  await world.internet.setName(VPN, gate.address);
  await run(manager, `device enable pos --node ${gate.name} --public ${VPN}`);
  const alice = await Laptop.start(world.lab, "alice", onLan(world.site("cafe"), "192.168.1.10"));
  const bob = await Laptop.start(world.lab, "bob", onLan(world.site("cafe"), "192.168.1.11"));
  await alice.connect(await run(manager, "device add pos alice --no-dns --output -"));
  await reaches(alice, api.ip);
  return { world, old, cluster, run, manager, gate, api, alice, bob };
}

/** Issues a file with the present command. */
async function issue({ manager }, words) {
  const { status, stdout, stderr } = await manager.agent(
    ...`device ${words} --output -`.split(" "),
  );
  assert.equal(status, 0, stderr);
  return { file: stdout, stderr };
}

/** Waits until `wg` shows exactly these pre-shared keys, one for each peer. */
function hasKeys(host, ...keys) {
  return waitFor(`the pre-shared keys on ${host.name}`, async () => {
    const lines = (await host.sh(`${IN_TUNNEL} show agent_wg preshared-keys`)).trim().split("\n");
    assert.deepEqual(
      lines.map((line) => line.split("\t")[1]).sort(),
      keys.map((key) => key ?? "(none)").sort(),
    );
    return true;
  });
}

/** Starts a new handshake, so that no earlier session can be the reason for success. */
async function assertConnects({ api, bob }, file) {
  await bob.connect(file);
  await reaches(bob, api.ip);
}

async function assertRefused({ api, alice, bob }, file) {
  await alice.connect();
  await reaches(alice, api.ip);
  await bob.connect(file);
  await bob.sh(`! ping -n -c 3 -W 1 ${api.ip}`);
  assert.match(await bob.sh(`${WG} show pos latest-handshakes`), /\t0$/m);
}

const steps = {
  async "a leader or a device host of 0.8.0 gives a warning, and a working file without the key"(
    scene,
  ) {
    const { cluster, manager, gate } = scene;
    const first = await issue(scene, "add pos bob --no-dns");
    assert.match(first.stderr, /no pre-shared key.*upgrade all managers/);
    await assertConnects(scene, first.file);
    await cluster.install(manager, AGENT);
    await waitFor("the level to rise", async () => await cluster.level() === OWN_LEVEL, 90_000);
    const second = await issue(scene, "renew pos bob --new-key");
    assert.match(
      second.stderr,
      new RegExp(`no pre-shared key.*upgrade the device host ${gate.name}`),
    );
    assert.deepEqual([keyIn(first.file), keyIn(second.file)], [undefined, undefined]);
    await assertConnects(scene, second.file);
  },

  async "a client connects with its pre-shared key, and not with a wrong one or none"(scene) {
    const { cluster, gate, bob } = scene;
    await cluster.install(gate, AGENT);
    await cluster.hasReported(gate, OWN_LEVEL);
    const { file } = Object.assign(scene, await issue(scene, "renew pos bob --new-key"));
    await hasKeys(gate, undefined, keyIn(file));
    await assertConnects(scene, file);
    await assertRefused(scene, file.replace(keyIn(file), (await bob.sh(`${WG} genpsk`)).trim()));
    await assertRefused(scene, withoutKey(file));
  },

  async "doctor names the file from 0.8.0, and succeeds"({ manager }) {
    await waitFor("a healthy cluster", async () => (await manager.agent("doctor")).status === 0);
    await prints(
      manager,
      "doctor",
      /i devices +alice has no pre-shared key for pos:.* renew pos alice --new-key/,
    );
  },

  async "a block and a renewal by the command of 0.8.0 keep the key"(scene) {
    const { old, run, manager, gate, file } = scene;
    await run(gate, "device block pos bob");
    await hasKeys(gate, undefined);
    await manager.lab.exec(old, "device", "renew", "pos", "bob");
    assert.match(await manager.lab.exec(old, "device", "inspect", "pos", "bob"), /\[Peer\]/);
    await assertConnects(scene, file);
  },

  async "a new pre-shared key for the same key pair ends the old session"(scene) {
    const { manager, api, alice, bob, file } = scene;
    const { publicKey } = (await manager.socket.get("/v1/networks/pos/devices?name=bob")).items[0];
    using talks = new Talks();
    const [pass, stop] = [alice, bob].map((
      one,
    ) => [talks.open(one, api, api.ip, 80, { protocol: "udp" })]);
    await talks.expect({ pass: [...pass, ...stop] });
    const renewed = await issue(scene, `renew pos bob --public-key ${publicKey} --preshared-key`);
    await talks.expect({ pass, stop });
    scene.file = renewed.file.replace(/^# PrivateKey.*/m, /^PrivateKey.*/m.exec(file)[0]);
    await assertConnects(scene, scene.file);
  },

  async "a key that was removed or added by hand is put right"({ cluster, manager, gate, file }) {
    for (
      const { name, publicKey } of (await manager.socket.get("/v1/networks/pos/devices")).items
    ) {
      const key = name === "bob" ? "/dev/null" : "/run/psk";
      await gate.sh(
        `${WG} genpsk >/run/psk; ${IN_TUNNEL} set agent_wg peer ${publicKey} preshared-key ${key}`,
      );
    }
    await cluster.install(gate, AGENT);
    await hasKeys(gate, undefined, keyIn(file));
  },

  async "a fallback to 0.8.0 cuts off only the device with a key, until the host is upgraded again"(
    scene,
  ) {
    const { old, cluster, manager, gate, file } = scene;
    await cluster.install(gate, old);
    await hasKeys(gate, undefined);
    await assertRefused(scene, withoutKey(file));
    await prints(manager, "doctor", /✗ devices bob cannot connect to pos/);
    await cluster.install(gate, AGENT);
    await assertConnects(scene, file);
  },

  async "an offline boot restores the key, and one into 0.8.0 does not admit the device without it"(
    scene,
  ) {
    const { world, old, cluster, manager, gate, file } = scene;
    await manager.killAgent();
    await powerCycle(world.lab, gate);
    gate.startAgent();
    await hasKeys(gate, undefined, keyIn(file));
    await assertConnects(scene, file);
    await powerCycle(world.lab, gate);
    gate.start([old, "run"], { output: "null" });
    await hasKeys(gate, undefined);
    await assertRefused(scene, withoutKey(file));
    await cluster.resume(manager);
  },

  async "doctor reports a device host that went back, and the same file works after a move"(scene) {
    const { world, cluster, run, manager, gate, api, alice, file } = scene;
    await cluster.hasReported(gate, Level.tenants);
    await prints(manager, "doctor", /✗ devices bob cannot connect to pos/);
    await run(manager, `device enable pos --node ${manager.name}`);
    await world.internet.setName(VPN, manager.address);
    await assertConnects(scene, file);
    await alice.connect();
    await reaches(alice, api.ip);
    await assert.rejects(
      run(manager, `device enable pos --node ${gate.name}`),
      /could not connect: bob/,
    );
  },

  async "the key is in no log, and the command of 0.8.0 replaces it only with a warning"(scene) {
    const { world, old, manager, file } = scene;
    for (const host of world.hosts) assert.ok(!host.log(100_000).includes(keyIn(file)), host.name);
    const notes = await manager.sh(
      `${old} device renew pos bob --new-key --output /run/bob.conf 2>&1`,
    );
    assert.match(notes, /bob no longer has a pre-shared key/);
    await assertConnects(scene, await manager.sh("cat /run/bob.conf"));
  },
};

Deno.test("pre-shared keys protect new files, and those of 34d4bf0b keep working", (t) =>
  withWorld(layout, async (world) => inSteps(t, await setUp(world), steps)));
