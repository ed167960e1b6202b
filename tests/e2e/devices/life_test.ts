// needs: root vxlan nft wireguard by-name
// uses: 9322af8d
/** Access lasts through failures, and ends when it should. Alice's traffic shows that a silent bob was really cut off. */
import assert from "node:assert/strict";
import { AGENT } from "../../lab/cluster/cluster.ts";
import { leaderOf, voters } from "../../lab/cluster/managers.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { Laptop, onLan } from "../../lab/sites/laptop.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import { releasedProgram } from "../../upgrade/rolling.ts";
import { enrol, inSteps, prints, reaches, resolves, run, tunnelsOn } from "./scene.ts";

const layout = { cloud: { nat: "public", hosts: 3 }, cafe: { nat: "random", hosts: 0 } };
const VPN = "vpn.example.com";

async function setUp(world) {
  const [manager, gate, spare] = world.hosts;
  await run(manager, "settings set manager-timing=wide-area");
  await manager.createNetwork("pos");
  const api = await spare.addWorkload("api", ["pos"], { name: "api" });
  await world.internet.setName(VPN, gate.address);
  const alice = await Laptop.start(world.lab, "alice", onLan(world.site("cafe"), "192.168.1.10"));
  const bob = await Laptop.start(world.lab, "bob", onLan(world.site("cafe"), "192.168.1.11"));
  return { world, manager, gate, spare, api, alice, bob };
}

const connect = (talks, from, api) =>
  ["tcp", "udp"].map((protocol) => talks.open(from, api, api.ip, 80, { protocol }));

/** Asserts that bob's open connections carry nothing in either direction after `action`, while alice's go on. */
async function assertCutsBob({ api, alice, bob }, action) {
  for (const one of [alice, bob]) await reaches(one, api.ip);
  using talks = new Talks();
  const [pass, stop] = [alice, bob].map((one) => connect(talks, one, api));
  await talks.expect({ pass: [...pass, ...stop] });
  await action();
  for (const talk of stop) talk.sayBack();
  await talks.expect({ pass, stop });
  assert.deepEqual(stop.map(({ heard }) => heard), [1, 1]);
}

/** Bob starts a new handshake, so that a lost session cannot be the reason for his silence. */
async function assertBobIsOut({ api, alice, bob }) {
  await reaches(alice, api.ip);
  await bob.connect();
  using talks = new Talks();
  await talks.expect({ stop: connect(talks, bob, api), pass: connect(talks, alice, api) });
}

const steps = {
  async "a taken port is refused, and changes nothing"({ manager, gate, api, alice }) {
    const enable = `device enable pos --node ${gate.name} --public ${VPN}`;
    await gate.sh("ip link add taken up type vxlan id 9 dstport 51820");
    await assert.rejects(run(manager, enable), /51820.* in use/);
    assert.deepEqual((await manager.socket.get("/v1/device-access")).items, []);
    await gate.sh("ip link delete taken");
    await run(manager, enable);
    await enrol(manager, alice);
    await reaches(alice, api.ip);
  },

  async "a new device and a restart of the agent lose no packet"(
    { manager, gate, api, alice, bob },
  ) {
    const pinger = await Pinger.start(alice, api.ip, { perSecond: 20 });
    await enrol(manager, bob);
    for (const signal of ["TERM", "KILL"]) {
      await gate.killAgent(signal);
      await pinger.goesOn();
      await gate.restartAgent();
    }
    assert.deepEqual((await pinger.stop()).lost, []);
    await resolves(alice, "api.pos.agent.internal", api.ip);
  },

  async "expiry cuts open connections without a leader or an agent"(scene) {
    const { manager, gate, api, bob } = scene;
    await assertCutsBob(scene, async () => {
      const { expiresAt } = await manager.socket.post("/v1/networks/pos/devices/renew", {
        name: "bob",
        lifetimeMs: 10_000,
      });
      await Promise.all([manager, gate].map((host) => host.killAgent()));
      await bob.sh(`ping -n -c 1 -W 2 ${api.ip}`);
      await waitFor("a second past the expiry", () => Date.now() > Date.parse(expiresAt) + 1000);
    });
    for (const host of [manager, gate]) await host.restartAgent();
    await assertBobIsOut(scene);
    await prints(manager, "trace device:bob api", /bob has expired/);
    await run(manager, "device renew pos bob --expires 1h");
    await bob.connect();
  },

  async "a block needs no leader, and an offline boot brings back only the other devices"(scene) {
    const { world, manager, gate, api, alice, bob } = scene;
    await manager.killAgent();
    await assertCutsBob(scene, () => run(gate, "device block pos bob"));
    await powerCycle(world.lab, gate);
    gate.startAgent();
    await assertBobIsOut(scene);
    await resolves(alice, "api.pos.agent.internal", api.ip);
    await manager.restartAgent();
    await prints(manager, "trace device:bob api", /bob is blocked/);
    await run(manager, "device renew pos bob");
    await bob.connect();
  },

  async "rm cuts open connections, and a restore does not revive the device"(scene) {
    const { manager, gate, spare, alice } = scene;
    const key = (await run(manager, "backup /run/backup")).trim();
    await assertCutsBob(scene, () => run(manager, "device rm pos bob"));
    await manager.killAgent();
    await run(manager, "leave --force");
    await manager.sh(`AGENT_RECOVERY_KEY=${key} ${AGENT} init --restore /run/backup`);
    await Promise.all([gate.ready(), spare.ready()]);
    await prints(manager, "doctor", /suspended for alice and bob/);
    await run(manager, "device renew pos alice");
    await alice.connect();
    await assertBobIsOut(scene);
  },

  async "rm fails while the device host cannot confirm it"(scene) {
    const { manager, gate, bob } = scene;
    await run(manager, "device renew pos bob");
    await bob.connect();
    await assertCutsBob(scene, async () => {
      await gate.killAgent();
      await assert.rejects(run(manager, "device rm pos bob"), /agent device block pos bob/);
      await gate.restartAgent();
    });
  },

  async "a downgrade to 0.6.0 deletes the tunnel, and an upgrade brings it back"(scene) {
    const { gate, alice } = scene;
    await gate.killAgent("TERM");
    gate.start([await releasedProgram("9322af8d"), "run"], { output: "null" });
    await gate.ready();
    await waitFor("the port to close", () => gate.sh("! ss -Hlun sport = 51820 | grep ."));
    assert.deepEqual(await tunnelsOn(gate), []);
    await gate.killAgent("TERM");
    await gate.restartAgent();
    await alice.connect();
    await assertBobIsOut(scene);
  },

  async "a new leader loses no packet, and adds and removes devices"(scene) {
    const { world, manager, gate, spare, api, alice, bob } = scene;
    for (const { name } of [gate, spare]) await run(manager, `node promote ${name}`);
    await voters(world.hosts, 3);
    const pinger = await Pinger.start(alice, api.ip, { perSecond: 20 });
    await manager.killAgent();
    const leader = await leaderOf([gate, spare]);
    await Promise.all([gate.ready(), spare.ready()]);
    await enrol(leader, bob);
    await assertCutsBob(scene, () => run(leader, "device rm pos bob"));
    assert.deepEqual((await pinger.stop()).lost, []);
  },

  async "a moved tunnel accepts the same files, and disable removes it"(scene) {
    const { world, gate, spare, api, alice } = scene;
    await run(spare, `device enable pos --node ${spare.name}`);
    await waitFor("the old tunnel to go", async () => (await tunnelsOn(gate)).length === 0);
    await world.internet.setName(VPN, spare.address);
    await alice.connect();
    await assertBobIsOut(scene);
    await resolves(alice, "api.pos.agent.internal", api.ip);
    await run(spare, "device disable pos --force");
    assert.deepEqual(await tunnelsOn(spare), []);
    for (const host of [gate, spare]) assert.equal(await host.sh("ss -Hlun sport = 51820"), "");
  },
};

Deno.test("a device's access survives failures, and ends when it should", (t) =>
  withWorldCluster(layout, async (world) => inSteps(t, await setUp(world), steps)));
