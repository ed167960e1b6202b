// needs: root vxlan esp nft by-name
/** Hosts whose UDP does not pass. */
import assert from "node:assert/strict";
import type { HostStatus } from "../../../src/model/mod.ts";
import { voters } from "../../lab/cluster/managers.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { doctorFinds, isWell } from "../../lab/sites/doctor.ts";
import { leaksIn } from "../../lab/sites/wire.ts";
import { FAR, withWorld } from "../../lab/sites/world.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { contains, espOf, MARKER, parsePcap } from "../../lab/traffic/frames.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";
import { populate, talk } from "./scene.ts";

/** Ethernet, IPv4, UDP and VXLAN. */
const OUTER_BYTES = 50;

Deno.test("a host whose UDP is blocked", (t) => {
  const layout = {
    cloud: { nat: "one-to-one" },
    hotel: { nat: "masquerade" },
    home: { nat: "masquerade" },
  } as const;
  return withWorld(layout, async (world) => {
    const { manager, internet } = world;
    const [site, host] = [world.site("hotel"), world.host("hotel1")];
    const mend = await internet.blockUdp(site);
    await world.form();
    const [cloud, hotel, home] = await populate(world, "cloud1", "hotel1", "home1");

    await t.step("reaches the relay and a third host, and the relay gets only ESP", async () => {
      await talk(hotel, home);
      await using wire = await world.watch();
      // What the relay's agent has taken out of TLS.
      const filter = "udp dst port 19998";
      const inside = await Capture.start({ host: manager.lab, device: "lo", filter });
      for (const other of [cloud, home]) {
        for (const [from, to] of [[hotel.plain, other.plain], [other.plain, hotel.plain]]) {
          using pair = new UdpPair(from, to);
          await pair.getsThrough();
          await pair.stream(100_000);
        }
      }
      const frames = await waitFor("the capture", () => {
        const all = parsePcap(inside.bytes());
        return all.length > 150 && all;
      });
      await inside.end();
      const isReadable = (frame: (typeof frames)[number]) =>
        contains(frame, MARKER) || espOf(frame.subarray(OUTER_BYTES)) === null;
      assert.equal(frames.filter(isReadable).length, 0);
      const packets = await wire.packets();
      assert.deepEqual(leaksIn(packets), []);
      const own = packets.filter(({ from }) => site.owns(from));
      assert.equal(own.filter(({ kind }) => kind === "carried").length, 0);
      const byTcp = own.filter(({ kind, toPort }) => kind === "tcp" && toPort === 7443);
      assert(byTcp.reduce((sum, { bytes }) => sum + bytes, 0) > 200_000);
    });

    await t.step("is shown as such", async () => {
      await doctorFinds(manager, /^hotel1 has fallen back to TCP: .* from cloud1\./);
      assert.match(await manager.must("node", "ls"), /hotel1 has fallen back to TCP/);
      const checked = await manager.must("network", "check", "vault");
      assert.match(checked, /^home1 +hotel1 +ok +ok +relayed by cloud1 \(TCP\)/m);
      assert.match(checked, /^hotel1 +cloud1 +ok +ok +direct \(TCP\)/m);
      assert.match(checked, /^home1 +cloud1 +ok +ok +direct +\d/m);
      assert.match(await host.must("metrics"), /^agent_paths_by_tcp 2$/m);
    });

    await t.step(
      "comes back after a new address, a lost carrier and the relay's restart",
      async () => {
        await site.renumber();
        await talk(hotel, home);
        await host.sh(`ip -n ${FAR} link delete carrier0`);
        await talk(hotel, home);
        await manager.restartAgent();
        await talk(hotel, home);
      },
    );

    await t.step("goes back to UDP by itself, and closes its connection", async () => {
      await mend();
      await world.takesWay(hotel.vault, cloud.vault, "direct");
      await waitFor(
        "the end of the copies",
        async () => !/\d/.test(await host.sh(`ip netns exec ${FAR} ss -H0`)),
      );
      await waitFor("all to be well", () => isWell(manager));
    });
  });
});

Deno.test("a flood by TCP through the leader causes no election", () =>
  withWorld({ cloud: { nat: "public", hosts: 3 }, hotel: { nat: "masquerade" } }, async (world) => {
    const { manager } = world;
    const managers = world.site("cloud").hosts;
    await world.internet.blockUdp(world.site("hotel"));
    await world.found();
    await manager.must("settings", "set", "manager-timing=wide-area");
    for (const other of managers.slice(1)) {
      await world.join(other, { role: "manager" });
      await manager.socket.patch(`/v1/nodes/${other.name}`, { relay: false });
    }
    await voters(managers, 3);
    await world.join(world.host("hotel1"));
    await manager.createNetwork("shop", { internal: true });
    const server = await world.host("cloud2").addWorkload("server", ["shop"]);
    const client = await world.host("hotel1").addWorkload("client", ["shop"]);
    server.spawn("iperf3 --server --one-off >/dev/null");
    await waitFor("the server", () => server.sh("ss -Hltn | grep :5201"));
    await waitFor("a path", () => client.reaches(server.ip));
    const roles = () =>
      Promise.all(managers.map(async ({ socket }) => {
        const { role, term } = (await socket.get<HostStatus>("/v1/self")).manager ?? {};
        return `${role} ${term}`;
      }));
    const before = await roles();
    assert.match(before[0], /^leader/);
    // All hosts share the lab's processor, and the sender alone would starve the managers.
    await client.sh(
      `nice -n 19 iperf3 --client ${server.ip} --udp --bitrate 0 --length 1000 --time 15`,
    );
    const received = await server.sh("cat /sys/class/net/eth0/statistics/rx_packets");
    assert(Number(received) > 2_000, `${received} packets have passed`);
    assert.deepEqual(await roles(), before);
  }));
