// needs: root esp nft rules
import assert from "node:assert/strict";
import { hideAes, rotateTo } from "../lab/cluster/encryption.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { isWell } from "../lab/sites/doctor.ts";
import { withWorld } from "../lab/sites/world.ts";
import { arriving, digits, ipv4, ipv6, refusedFrames } from "../lab/traffic/false_frames.ts";
import { Talks } from "../lab/traffic/talks.ts";
import { BEHAVIOURS } from "./behaviours.ts";
import { carriesEveryFlow, carriesNoFlow } from "./flows.ts";
import { MAY_LOAD_MODULES, offloadChecks } from "./offload.ts";
import { ip6Of, LAYOUT, onlyInEsp, populate, PORTS, routesOf, type Scene } from "./scene.ts";
import { leavesDeadReplica, takesOptions } from "./services.ts";

const JOB: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  async "a plain network carries every flow within a site"({ plain }) {
    await carriesEveryFlow(routesOf(plain)[0]);
  },

  async "a plain network carries every flow between sites, in ESP and by the direct path"(
    { plain, world },
  ) {
    await using wire = await world.watch();
    await carriesEveryFlow(routesOf(plain)[1]);
    await world.takesWay(plain.near, plain.far, "direct", wire);
    await wire.assertSealed({ atLeast: 60 });
  },

  async "an encrypted network carries every flow, only in ESP"(scene) {
    await onlyInEsp(scene, async () => {
      for (const route of routesOf(scene.vault)) await carriesEveryFlow(route);
    });
  },

  async "it does so in IPv6"(scene) {
    await onlyInEsp(scene, async () => {
      for (const route of routesOf(scene.vault, ip6Of(scene.vault.first))) {
        await carriesEveryFlow(route);
      }
    });
  },

  async "a host takes an address only from the host that has it"({ vault: { first, near, far } }) {
    for (const [to, other, device] of [[first, far, "vxlan0"], [far, first, "vxlan1"]] as const) {
      assert.deepEqual(await refusedFrames(to.host), {});
      const head = digits(to.mac) + digits(near.mac);
      const frames = {
        ipv4: head + ipv4(other.ip, to.ip),
        ipv6: head + ipv6(ip6Of(other), ip6Of(to)),
        own: head + ipv6(ip6Of(near), ip6Of(to)),
      };
      const way = { host: near.host, network: "vault", device };
      assert.deepEqual(await arriving(way, to, frames, head + ipv4(near.ip, to.ip)), ["own"]);
      assert.deepEqual(Object.values(await refusedFrames(to.host)), [2]);
    }
  },

  async "a closed network carries what a rule allows, and only while it does"(
    { shop, world: { manager } },
  ) {
    const rule = [
      "shop",
      "--from",
      "near",
      "--to",
      "first",
      "--port",
      "80/tcp",
      "--port",
      "80/udp",
    ];
    const [allowed, other] = routesOf(shop, shop.first.ip, 80);
    await manager.must("rule", "add", "shop", "--from", "far", "--to", "near");
    await carriesNoFlow(allowed);
    await manager.must("rule", "add", ...rule);
    await carriesEveryFlow(allowed);
    await carriesNoFlow(other);
    await carriesNoFlow({ ...allowed, port: 81 });
    using talks = new Talks();
    const open = talks.open(shop.near, shop.first, shop.first.ip, 80);
    await talks.expect({ pass: [open] });
    await manager.must("rule", "rm", ...rule);
    await waitFor("the connection to stop", () => talks.expect({ stop: [open] }).then(() => true));
  },

  async "a connection to a service leaves a replica that refuses or does not answer"(
    { vault, world: { manager } },
  ) {
    await leavesDeadReplica(manager, vault.near);
  },

  async "a service has a target port, a range and affinity, and its replica routes answers"(
    { vault, world: { manager } },
  ) {
    await takesOptions(manager, vault.near);
  },

  async "a published port takes every flow, in both families"({ plain, vault, world }) {
    const [cloud, from] = [world.site("cloud"), world.internet.place];
    const [ip, port] = [cloud.publicAddressOf(), PORTS.ofHost];
    await carriesEveryFlow({
      from,
      to: plain.first,
      ip,
      port,
      server: { ip: plain.first.ip, port: 80 },
    });
    await carriesEveryFlow({
      ...{ from: cloud.router, to: vault.first, ip: cloud.ipv6At(2), port: PORTS.ofHostIpv6 },
      server: { ip: ip6Of(vault.first), port: 80 },
    });
  },

  async "ports of every host take every flow, at a near and at a far host"(scene) {
    for (const name of ["plain", "vault"] as const) {
      const { first: to, near, far } = scene[name];
      const enter = async () => {
        for (const { host } of [near, far]) {
          const from = scene.world.siteOf(host).router;
          await carriesEveryFlow({
            from,
            to,
            ip: host.address,
            port: PORTS[name],
            server: { ip: to.ip, port: 80 },
          });
        }
      };
      await (name === "vault" ? onlyInEsp(scene, enter) : enter());
    }
  },

  async "the way out carries every flow"({ plain, world }) {
    const { router: to, address: ip } = world.site("cloud");
    await carriesEveryFlow({ from: plain.far, to, ip, port: 5000 });
  },

  async "a border carries what a rule allows, and only while it does"({ shop, world }) {
    const { router: to, address: ip } = world.site("cloud");
    const change = (words: string) => world.manager.must(...words.split(" "));
    const rule = `shop --from far --to outside:${ip} --port 5000/udp,5002/tcp,5002/udp`;
    using talks = new Talks();
    const [allowed, other] = [5000, 5001].map((port) =>
      talks.open(shop.far, to, ip, port, { protocol: "udp" })
    );
    const ends = (talk: typeof other) =>
      waitFor(`${talk.name} to stop`, () => talks.expect({ stop: [talk] }).then(() => true));
    await talks.expect({ pass: [allowed, other] });
    await change(`rule add ${rule}`);
    await change("network update shop --egress deny --ingress deny");
    await ends(other);
    await carriesEveryFlow({ from: shop.far, to, ip, port: 5002 });
    await talks.expect({ pass: [allowed] });
    await change(`rule rm ${rule}`);
    await ends(allowed);
  },

  async "a command finds a workload of a different site by its name"({ vault, world }) {
    const said = await world.host("home1").must(
      "exec",
      "vault",
      "--",
      "ping",
      "-4",
      "-c",
      "1",
      "-w",
      "20",
      "first",
    );
    assert.match(said, new RegExp(`bytes from .*${vault.first.ip}`));
  },

  async "pairs with a host without AES change to ChaCha20, and carry every flow only in ESP"(
    scene,
  ) {
    const { manager } = scene.world;
    await manager.must("settings", "set", "cipher=auto");
    await rotateTo(manager, "vault", manager, (ciphers) => ciphers.includes("far chacha"));
    await onlyInEsp(scene, async () => {
      for (const route of routesOf(scene.vault)) await carriesEveryFlow(route);
    });
  },

  async "a check passes with its bursts, in a site and between sites"({ world: { manager } }) {
    for (const name of ["plain", "vault"]) await manager.must("network", "check", name);
  },

  async "a plain network becomes encrypted, and then carries every flow only in ESP"(scene) {
    const { world } = scene;
    await world.manager.createNetwork("later");
    const members = [];
    for (const host of world.hosts) members.push(await host.addWorkload("later", ["later"]));
    const [first, near, far] = members;
    await world.manager.must("network", "update", "later", "--encrypted", "--wait");
    await onlyInEsp(scene, async () => {
      for (const route of routesOf({ first, near, far })) await carriesEveryFlow(route);
    });
    await world.manager.must("network", "check", "later");
  },

  async "the doctors are content, and no agent has anything to change or has repaired anything"(
    { world },
  ) {
    for (const host of world.hosts) {
      // The step about rules has made them refuse some.
      await waitFor(`the doctor of ${host.name}`, () => isWell(host, /have refused connections/));
      assert.deepEqual(await host.plan(), []);
      assert.deepEqual(host.log(10_000).match(/.*repaired what was changed.*/g), null);
    }
  },
};

Deno.test("init and join make a cluster of two sites behind NATs", (t) =>
  withWorld(LAYOUT, async (world) => {
    await hideAes(world.host("home1"));
    await world.form();
    const scene = await populate(world);
    let isWhole = true;
    for (const [name, check] of Object.entries({ ...JOB, ...BEHAVIOURS })) {
      isWhole = await t.step(name, () => check(scene)) && isWhole;
    }
    for (const [name, fn] of Object.entries(MAY_LOAD_MODULES ? offloadChecks(scene) : {})) {
      isWhole = await t.step(name, fn) && isWhole;
    }
    // So that the hosts' logs are shown.
    assert(isWhole, "a step has failed");
  }));
