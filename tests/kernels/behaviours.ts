/**
 * What the data plane takes from a kernel's behaviour, and not from its documented interface. Each row of the table in
 * `README.md` names its check here, or in a file that `parts_test.ts` imports.
 *
 * @module
 */
import assert from "node:assert/strict";
import { NAT_ANCHOR } from "../lab/cluster/firewalls.ts";
import { Member } from "../e2e/multicast/member.ts";
import { whileStopped } from "../e2e/anywhere/scene.ts";
import { sasOf } from "../lab/cluster/encryption.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { FAR } from "../lab/sites/world.ts";
import { Capture } from "../lab/traffic/capture.ts";
import { Flow } from "../lab/traffic/flow.ts";
import { Forger } from "../lab/traffic/forger.ts";
import { EADDRINUSE, UdpSocket } from "../lab/traffic/sockets.ts";
import { UdpPair } from "../lab/traffic/udp_pair.ts";
import { carriesEveryFlow, carriesNoFlow } from "./flows.ts";
import { onlyInEsp, routesOf, type Scene } from "./scene.ts";

async function allCarry(scene: Scene): Promise<void> {
  for (const route of routesOf(scene.vault)) await carriesEveryFlow(route);
}

/** The checks, by what they show. */
export const BEHAVIOURS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  async "a device's socket holds its port at every address of the host, and nothing forged gets in"(
    { vault, world },
  ) {
    const { network: { vni, encryption: { port } }, first, near } = vault;
    for (const ip of ["0.0.0.0", "127.0.0.1", first.host.address]) {
      assert.throws(() => UdpSocket.open(first.host.lab.netns, { ip, port }), {
        errno: EADDRINUSE,
      });
    }
    using forger = new Forger({
      ...{ host: first.host.lab, netns: first.netns, ip: first.ip, mac: first.mac, vni, port },
      friend: { host: near.host.lab, ip: near.ip, mac: near.mac },
      stranger: world.site("cloud").router,
    });
    // The router's cable to these hosts is not its eth0.
    const attempts = Object.entries(forger.attempts).filter(([name]) =>
      !/stranger's frames/.test(name)
    );
    for (const [name, attempt] of attempts) assert.equal(await attempt(), 0, name);
  },

  async "a changed policy ends the route that a device has cached, so a new key is used and no packet is lost"(
    { vault, world },
  ) {
    const spis = async () => (await sasOf(world.manager)).map(({ spi }) => spi);
    const before = await spis();
    using flow = await Flow.start([vault.first, vault.near, vault.far]);
    await world.manager.socket.post("/v1/networks/vault/rotate", undefined);
    await waitFor("the old SAs to go", async () => {
      const now = await spis();
      return now.length === before.length && before.some((spi) => !now.includes(spi));
    });
    await flow.lostNothing();
  },

  async "the guard sees a packet before it is cut into fragments, also without any policy"(scene) {
    const { vault, world: { manager } } = scene;
    await whileStopped([manager], async () => {
      const cable = await Capture.start({ host: manager.lab, device: "eth0" });
      await manager.sh(`ip xfrm policy flush; ip -n ${FAR} xfrm policy flush
        ip route add ${vault.near.host.address} dev eth0 mtu 1000`);
      for (const to of [vault.near, vault.far]) {
        using pair = new UdpPair(vault.first, to, { textBytes: 1200 });
        assert.equal(pair.send(20), 0);
        assert.equal(pair.sent, 20);
      }
      await manager.sh(
        `ip route delete ${vault.near.host.address}; ping -c 1 ${vault.near.host.address}`,
      );
      await cable.sees(/echo reply/);
      await cable.end();
      assert(!await cable.contains("READABLE-MARKER"));
    });
    await onlyInEsp(scene, () => allCarry(scene));
  },

  async "a flush of the SAs is notified, and new keys come"(scene) {
    await scene.vault.near.host.sh("ip xfrm state flush");
    await allCarry(scene);
  },

  async "a datagram that nobody takes is answered only in ESP"(scene) {
    const { first, near, far } = scene.vault;
    await onlyInEsp(scene, async () => {
      for (const from of [near, far]) {
        using pair = new UdpPair(from, first, { textBytes: 4000 });
        await pair.getsThrough();
        pair.provoke(5);
        pair.deliver(5);
      }
    });
  },

  async "a packet socket gets the frames of a check before the bridge drops them"({ world }) {
    for (const network of ["plain", "vault"]) await world.manager.must("network", "check", network);
  },

  async "entries for the address of zeros copy a frame to each host once"({ vault }) {
    for (const group of ["239.1.2.3", "ff05::1234"]) {
      using all = new DisposableStack();
      const [sender, ...others] = [vault.near, vault.first, vault.far].map((one) =>
        all.use(new Member(one, group))
      );
      sender.send("first");
      sender.send("last");
      await waitFor(
        `the datagrams for ${group}`,
        () => others.every((one) => one.count("last") > 0),
      );
      assert.deepEqual(others.map((one) => one.count("first")), [1, 1]);
    }
  },

  async "sockets, paths and rules outlast the agent's process, and are read back as they were written"(
    scene,
  ) {
    const { world: { manager }, shop } = scene;
    using flow = await Flow.start([scene.vault.first, scene.vault.near, scene.vault.far]);
    const state = () =>
      manager.sh(
        "ip -n agent-vault -o link; ip -n agent_gateway -o link; nft --handle --stateless list ruleset",
      ).then((text) => text.replaceAll(NAT_ANCHOR, ""));
    const before = await state();
    await manager.killAgent();
    await allCarry(scene);
    for (const route of routesOf(shop, shop.first.ip, 81)) await carriesNoFlow(route);
    assert.match(await manager.sh("ip netns exec agent-shop nft list tables"), /agent_rules/);
    await manager.restartAgent();
    await flow.lostNothing();
    assert.equal(await state(), before);
  },

  async "one request deletes a group of links, and frees their port"({ vault, world }) {
    const { far, network: { encryption: { port } } } = vault;
    await far.leave();
    await waitFor(
      "the port to be free",
      async () =>
        !(await far.host.sh(`ip netns; ip netns exec ${FAR} ss -Huan`)).match(
          new RegExp(`agent-vault|:${port}\\b`),
        ),
    );
    await world.manager.ready();
  },
};
