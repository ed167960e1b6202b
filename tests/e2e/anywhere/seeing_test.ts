// needs: root vxlan esp nft by-name
/** What `network check`, the doctor and the metrics say about paths between sites. */
import assert from "node:assert/strict";
import type { NetworkCheckView, PathsView } from "../../../src/protocol/schema/mod.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { doctorFinds, follow, isWell } from "../../lab/sites/doctor.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";

Deno.test("a check, the status and the metrics say direct or relayed, by whom, and the round trip", (t) => {
  const layout = {
    cloud: { nat: "one-to-one" },
    office: { nat: "masquerade", hosts: 2 },
    home: { nat: "masquerade" },
    edge: { nat: "public" },
  } as const;
  return withWorldCluster(layout, async (world) => {
    const { manager, internet } = world;
    const [office, home] = [world.host("office1"), world.host("home1")];
    assert.equal(office.address, home.address);
    await manager.createNetwork("shop");
    await manager.createNetwork("vault", { encrypted: true });
    const add = (name: string) => world.host(name).addWorkload("w", ["shop", "vault"]);
    const [inOffice, atHome] = [await add("office1"), await add("home1")];
    await add("office2");
    await waitFor("the first reply", () => atHome.reaches(inOffice.ip));
    const check = (network: string) => manager.must("network", "check", network);

    await t.step(
      "direct, on a plain and an encrypted network; a near pair has no path",
      async () => {
        await world.takesWay(inOffice, atHome, "direct");
        for (const network of ["shop", "vault"]) {
          const text = await check(network);
          assert.match(text, /^home1 +office1 +ok +ok +direct +[\d.]+ ms$/m);
          assert.match(text, /^office1 +office2 +ok +ok +- +-$/m);
          assert.match(text, /^6 of 6 directions work$/m);
        }
        assert.doesNotMatch(manager.log(10_000), /Packets do not reach/);
      },
    );

    await t.step("relayed, when the direct path is cut", async () => {
      await internet.cut(world.site("office"), world.site("home"));
      await world.takesWay(inOffice, atHome, "by cloud");
      assert.match(await check("shop"), /^home1 +office1 +ok +ok +relayed by cloud1 +[\d.]+ ms$/m);
      const [relayId, from, to] = await Promise.all(
        [manager, home, office].map(async (host) => (await host.ready()).nodeId),
      );
      const isOurs = (one: { from: string; to: string }) => one.from === from && one.to === to;
      const json: NetworkCheckView = JSON.parse(
        await manager.must("network", "check", "vault", "--json"),
      );
      const { roundTripMs, ...path } = json.verdicts.find(isOurs)?.path ?? {};
      assert.deepEqual(path, { way: "relayed", relayId });
      assert(Number(roundTripMs) > 0);
      assert.match(await home.must("status"), /^office1 +office +relayed by cloud1/m);
      const metrics = await home.must("metrics");
      assert.match(
        metrics,
        /^agent_path_info\{peer="office1",site="office",way="relayed",relay="cloud1"\} 1$/m,
      );
      assert.match(metrics, /^agent_path_round_trip_seconds\{peer="office1",site="office"\} \d/m);
      await waitFor("the leader to know the relay", async () => {
        const { items } = await manager.socket.get<PathsView>("/v1/paths");
        return items.find(isOurs)?.relayId === relayId;
      });
    });

    await t.step(
      "blocked UDP is named on its host and on the manager, where TCP does not help",
      async () => {
        // A relay that is no manager has no TCP port.
        await manager.must("node", "update", "edge1", "--relay");
        await manager.must("node", "update", "cloud1", "--no-relay");
        await world.takesWay(inOffice, atHome, "by edge");
        const mend = await internet.blockUdp(world.site("home"));
        for (const host of [home, manager]) {
          await doctorFinds(host, /^UDP is blocked between home1/);
        }
        const { status, stdout } = await manager.agent("network", "check", "shop");
        assert.equal(status, 5);
        assert.match(stdout, /^home1 +office1 +firewall +firewall +no path/m);
        assert.match(stdout, /UDP is blocked between home1 and the relays/);
        assert.doesNotMatch(stdout, /protocol 50|ip route|rp_filter/);
        await mend();
        await waitFor("all to be well", async () => await isWell(home) && await isWell(manager));
      },
    );
  });
});

Deno.test("where ESP is dropped within a site, the doctor's command heals the network", () =>
  withWorldCluster({ cloud: { nat: "one-to-one", hosts: 3 } }, async (world) => {
    const { manager } = world;
    const filtered = world.host("cloud2");
    await filtered.sh(`nft 'table ip cloud {
      chain in { type filter hook prerouting priority -400; meta l4proto esp drop; }
      chain out { type filter hook postrouting priority 400; meta l4proto esp drop; }
    }'`);
    await manager.createNetwork("vault", { encrypted: true });
    const [one, two, three] = await Promise.all(
      world.hosts.map((host) => host.addWorkload("w", ["vault"])),
    );
    assert(one !== undefined && two !== undefined && three !== undefined);
    const command = "agent node update cloud2 --new-site cloud2";
    for (const host of world.hosts) {
      assert.equal((await doctorFinds(host, /IP protocol 50/)).command, command);
    }
    assert.equal(await two.reaches(three.ip), false);
    await follow(manager, command);
    for (const { ip } of [one, three]) await waitFor(`a reply of ${ip}`, () => two.reaches(ip));
    await waitFor("all to be well", () => isWell(manager));
  }));
