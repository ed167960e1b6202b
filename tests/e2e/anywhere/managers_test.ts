// needs: root vxlan esp nft netem by-name
/** Managers with public addresses and names. Every host here has the address 192.168.1.2 in its site. */
import assert from "node:assert/strict";
import type { HostStatus } from "../../../src/model/mod.ts";
import type { NodeView } from "../../../src/protocol/schema/mod.ts";
import { AGENT, type ClusterHost, STATE_DIR } from "../../lab/cluster/cluster.ts";
import { assertNothingLost, leaderOf, voters, Writer } from "../../lab/cluster/managers.ts";
import { User } from "../../lab/cluster/operator.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { MANAGER_NAME, withWorld } from "../../lab/sites/world.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";

/** Maximum time until a change of the cluster reaches a host whose connections were lost. */
const BACK_MS = 10_000;

async function assertRefused(
  host: Pick<ClusterHost, "agent">,
  args: readonly string[],
  reason: RegExp,
): Promise<void> {
  const { status, stderr } = await host.agent(...args);
  assert.notEqual(status, 0, args.join(" "));
  assert.match(stderr, reason);
}

async function placesOn(manager: ClusterHost): Promise<readonly string[]> {
  const nodes = await manager.list<NodeView>("nodes");
  return nodes.map((one) => `${one.hostname} ${one.role} ${one.publicAddresses}`.trim()).sort();
}

function reachesLeaderAt(host: ClusterHost, ip: string): Promise<true> {
  return waitFor(`${host.name} to reach the leader at ${ip}`, async () => {
    const { connected, leaderAddress } = await host.socket.get<HostStatus>("/v1/self");
    return connected && leaderAddress === `${ip}:7443`;
  });
}

Deno.test("three managers in three sites, 100 ms apart, keep their leader, and lose no write with it", () =>
  withWorld({
    cloud: { nat: "one-to-one" },
    office: { nat: "masquerade" },
    rented: { nat: "one-to-one" },
    home: { nat: "random" },
  }, async (world) => {
    const [office, rented, home] = ["office1", "rented1", "home1"].map((name) => world.host(name));
    assert(office !== undefined && rented !== undefined && home !== undefined);
    const managers = [world.manager, office, rented];
    for (const site of world.sites) await site.setDelay(50);
    await world.site("office").forwardPort(office, "tcp", 7443, 8443);
    await world.found();
    await world.join(home);
    await world.join(office, { flags: ["--public", `${world.site("office").address}:8443`] });
    await world.manager.must("node", "promote", office.name);
    const flags = ["--public", world.site("rented").publicAddressOf()];
    await world.join(rented, { role: "manager", flags });
    await voters(managers, 3);

    await world.manager.createNetwork("red", { subnet: "10.64.0.0/14" });
    const workloads = await Promise.all(
      world.hosts.map((host) => host.addWorkload("w", ["red"], { name: host.name })),
    );
    const { term } = await voters(managers, 3);
    const writers = world.hosts.map((host) => new Writer(host, host.name, { pauseMs: 200 }));
    await waitFor(
      "30 writes of each host",
      () => writers.every((one) => one.acknowledged.size >= 30),
    );
    assert.equal((await voters(managers, 3)).term, term, "there was no election");

    for (let round = 0; round < 2; round++) {
      const leader = await leaderOf(managers);
      const [from, to] = [home, leader === rented ? world.manager : rented].map((host) =>
        workloads.find((one) => one.host === host)
      );
      assert(from !== undefined && to !== undefined);
      await world.takesWay(from, to, "direct");
      const pinger = await Pinger.start(from, to.ip);
      const mend = await world.internet.isolate(world.siteOf(leader));
      const lostAtMs = performance.now();
      const others = writers.filter((_, index) => world.hosts[index] !== leader);
      const backAtMs = await Promise.all(others.map((writer) => writer.newWriteAtMs()));
      console.log(
        `without ${leader.name}: writes after ${Math.round(Math.max(...backAtMs) - lostAtMs)} ms`,
      );
      await waitFor("a second manager to confirm the new leader", async () => {
        const status = await home.socket.get<HostStatus>("/v1/self");
        return status.connected && status.leaderConfirmed;
      });
      assert.deepEqual((await pinger.stop()).lost, []);
      await mend();
      await voters(managers, 3);
      await Promise.all(writers.map((writer) => writer.goesOn()));
    }

    await Promise.all(writers.map((writer) => writer.stop()));

    // A login and a join at a manager that does not lead follow its word to the leader.
    const leader = await leaderOf(managers);
    const follower = world.siteOf(leader === rented ? world.manager : rented).publicAddressOf();
    const shop = (await world.addSite("shop", { nat: "masquerade" })).host();
    // As root: a new user would first unpack the program, which starves the managers on one CPU.
    const asAlice = (...args: string[]) =>
      shop.lab.exec("env", "XDG_CONFIG_HOME=/run/config", "AGENT_CLUSTER=far", AGENT, ...args);
    const added = await leader.must("operator", "add", "alice", "--role", "viewer", "--json");
    await asAlice("login", follower, "--token", JSON.parse(added).token);
    assert.match(await asAlice("node", "ls"), /home1/);
    await shop.must("join", follower, "--token", (await leader.createToken()).token);
    await assertNothingLost(managers, writers);
  }));

Deno.test("join, login and follow take a name, and the name is followed when the manager moves", () =>
  withWorld({ cloud: { nat: "one-to-one" }, home: { nat: "masquerade" } }, async (world) => {
    const [cloud, home] = [world.site("cloud"), world.host("home1")];
    // Without --public: the cluster knows only the manager's private address, which is also that of the other host.
    await world.manager.must("init");
    const { token } = await world.manager.createToken();
    const unknown = /Cannot resolve manager\.example\.com/;
    await assertRefused(home, ["join", MANAGER_NAME, "--token", token], unknown);
    await world.internet.setName(MANAGER_NAME, cloud.publicAddressOf());
    await home.must("join", MANAGER_NAME, "--token", token);
    await reachesLeaderAt(home, cloud.publicAddressOf());

    await User.prepare(home);
    const alice = new User(home, "alice");
    const added = await world.manager.must(
      "operator",
      "add",
      "alice",
      "--role",
      "viewer",
      "--json",
    );
    const login = ["--token", JSON.parse(added).token];
    await assertRefused(
      alice,
      ["login", "typo.example.com", ...login],
      /Cannot resolve typo/,
    );
    await alice.must("login", MANAGER_NAME, ...login);

    await cloud.renumber();
    await world.internet.setName(MANAGER_NAME, cloud.publicAddressOf());
    await reachesLeaderAt(home, cloud.publicAddressOf());
    assert.match(await alice.must("node", "ls"), /home1/);

    const record = () => home.sh(`cat ${STATE_DIR}/node.json`);
    const before = await record();
    await assertRefused(home, ["follow", "other.example.com"], /Cannot resolve other/);
    assert.equal(await record(), before);
    await world.internet.setName(MANAGER_NAME, null);
    await cloud.renumber();
    await world.internet.setName("other.example.com", cloud.publicAddressOf());
    await home.must("follow", "other.example.com");
    await reachesLeaderAt(home, cloud.publicAddressOf());
    await home.killAgent();
    await home.restartAgent();

    // An address that the host has joined by needs no name.
    const shop = (await world.addSite("shop", { nat: "random" })).host();
    await shop.must(
      "join",
      cloud.publicAddressOf(),
      "--token",
      (await world.manager.createToken()).token,
    );
    await shop.killAgent();
    await shop.restartAgent();
  }));

Deno.test("a change after which managers could not dial each other is refused, and changes nothing", () =>
  withWorld({
    cloud: { nat: "one-to-one" },
    home: { nat: "masquerade" },
    shop: { nat: "masquerade" },
  }, async (world) => {
    const { manager } = world;
    const [home, shop] = [world.host("home1"), world.host("shop1")];
    const update = (
      host: ClusterHost,
      ...flags: string[]
    ) => ["node", "update", host.name, ...flags];
    await world.found();
    await world.join(home);
    const before = await placesOn(manager);
    const promote = ["node", "promote", home.name];
    await assertRefused(manager, promote, /cloud1 cannot reach it.*update home1 --public/s);
    const { token } = await manager.createToken({ role: "manager" });
    const join = ["join", MANAGER_NAME, "--token", token];
    await assertRefused(
      shop,
      join,
      /shop1 cannot be a manager: the manager cloud1 cannot reach it/,
    );
    assert.deepEqual(await placesOn(manager), before);

    // A public address is not believed: the router does not forward the port yet.
    await manager.must(...update(home, "--public", world.site("home").address));
    await assertRefused(manager, promote, /No response from 192\.0\.2\.33:7443/);
    await world.site("home").forwardPort(home, "tcp", 7443);
    await manager.must(...update(manager, "--no-public"));
    await assertRefused(manager, promote, /it cannot reach the manager cloud1/);
    await manager.must(...update(manager, "--public", MANAGER_NAME));
    await manager.must(...promote);
    await voters([manager, home], 2);

    const settled = await placesOn(manager);
    const apart = /cloud1 would no longer reach the manager home1/;
    await assertRefused(manager, update(home, "--no-public"), apart);
    await assertRefused(manager, update(home, "--public", world.site("shop").address), apart);
    const wrong = ["--public", MANAGER_NAME, "--public", "home.example.com"];
    await world.internet.setName("home.example.com", world.site("home").address);
    await assertRefused(
      manager,
      update(manager, ...wrong),
      /home\.example\.com:7443 does not lead to cloud1/,
    );
    assert.deepEqual(await placesOn(manager), settled);

    // The refusal has not used the token up.
    await world.site("shop").forwardPort(shop, "tcp", 7443);
    await shop.must(...join, "--public", world.site("shop").address);
    await voters(world.hosts, 3);
  }));

Deno.test("after a new address, and after a router has forgotten, a new key arrives within seconds", () =>
  withWorld({ cloud: { nat: "one-to-one" }, home: { nat: "random" } }, async (world) => {
    const [site, home] = [world.site("home"), world.host("home1")];
    await world.form();
    await world.manager.createNetwork("vault", { encrypted: true });
    for (const host of world.hosts) await host.addWorkload("w", ["vault"]);
    const spis = async () =>
      (await home.sh("ip -n agent_far xfrm state")).match(/spi 0x\w+/g)?.slice() ?? [];
    await waitFor("the first keys", async () => (await spis()).length > 0);
    const events = {
      "a new address of the router": () => site.renumber(),
      "a router that forgets": () => site.forget(),
      "a new address of the host": () => site.renumberHost(),
    };
    for (const [event, happen] of Object.entries(events)) {
      await home.ready();
      const before = await spis();
      await happen();
      const beganMs = performance.now();
      const rotated = world.manager.must("network", "rotate", "vault");
      const isNew = async () => (await spis()).some((spi) => !before.includes(spi));
      await waitFor(`a new key after ${event}`, isNew, BACK_MS);
      console.log(`${event}: a new key after ${Math.round(performance.now() - beganMs)} ms`);
      await home.addWorkload(`w${event.length}`, ["vault"]);
      await rotated;
    }
  }));
