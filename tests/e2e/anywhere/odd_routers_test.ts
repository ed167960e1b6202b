// needs: root vxlan esp nft by-name
/** Routers and filters that are legal, or nearly so, and that one flow from one port does not get past. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { doctorFinds, isWell } from "../../lab/sites/doctor.ts";
import { CARRIER_PORT, type WirePacket } from "../../lab/sites/wire.ts";
import { MANAGER_NAME, withWorld, withWorldCluster } from "../../lab/sites/world.ts";
import { losingNothing, populate, talk } from "./scene.ts";

/** Only the first four bytes of a VXLAN header. */
const IS_VXLAN = "meta l4proto udp @th,64,32 0x08000000";
const TABLE = "inet agent_carrier";

const isOurs = ({ kind }: WirePacket) => kind === "carried" || kind === "discovery";

async function hasTable(host: ClusterHost): Promise<boolean> {
  return (await host.sh("nft list tables")).includes(TABLE);
}

/** What an administrator does who saves the ruleset, and loads it again. */
function reloadTable(host: ClusterHost): Promise<string> {
  return host.sh(
    `saved=$(nft list table ${TABLE}); echo "delete table ${TABLE}; $saved" | nft -f -`,
  );
}

Deno.test("hosts behind odd routers", (t) => {
  const layout = {
    cloud: { nat: "one-to-one" },
    home: { nat: "masquerade" },
    shop: { nat: "masquerade", lan: "192.168.8" },
  } as const;
  return withWorldCluster(layout, async (world) => {
    const { internet, manager } = world;
    const [site, host] = [world.site("home"), world.host("home1")];
    const [cloud, home, shop] = await populate(world, "cloud1", "home1", "shop1");
    const setFirstRule = (rule: string) =>
      site.router.exec("sh", "-ec", `nft insert rule ip router outward ${rule}; conntrack --flush`);
    const mendRouter = () =>
      site.router.exec(
        "nft",
        "flush chain ip router outward; add rule ip router outward oif eth0 masquerade",
      );
    await using wire = await world.watch();

    await t.step("all datagrams have a checksum, and no host needs the table", async () => {
      await world.takesWay(home.vault, shop.vault, "direct", wire);
      const ours = (await wire.packets()).filter(isOurs);
      const lacking = ours.filter(({ frame }) => frame[40] === 0 && frame[41] === 0);
      assert.deepEqual([new Set(ours.map(({ kind }) => kind)).size, lacking.length], [2, 0]);
      assert.deepEqual(await Promise.all(world.hosts.map(hasTable)), [false, false, false]);
    });

    await t.step(
      "a direct path that passes only pings is left; with no other way, the doctor says so",
      async () => {
        const both = `{ ${site.prefix}, ${world.site("shop").prefix} }`;
        const mendDirect = await internet.drop(`ip saddr ${both} ip daddr ${both} ${IS_VXLAN}`);
        await world.takesWay(home.vault, shop.vault, "by cloud", wire);
        const mendRelayed = await internet.drop(`ip saddr ${site.prefix} ${IS_VXLAN}`);
        const pinging = home.plain.spawn(`ping -q -i 0.2 -w 60 ${shop.plain.ip} >/dev/null`);
        await doctorFinds(host, /^Traffic from home1 does not reach shop1, although pings do/);
        await mendDirect();
        await mendRelayed();
        await talk(home, shop);
        await pinging.kill();
      },
    );

    await t.step("a NAT gives a host the port of an encrypted network", async () => {
      const [, port] = /dport (\d+)/.exec(await manager.sh("ip xfrm policy list action block")) ??
        [];
      await setFirstRule(`udp dport ${CARRIER_PORT} snat to ${site.address}:${port}`);
      const mark = await wire.mark();
      await talk(home, cloud);
      const packets = await wire.packets(mark);
      assert(packets.some(({ kind, toPort }) => kind === "carried" && toPort === Number(port)));
      await mendRouter();
      await site.forget();
      await talk(home, cloud);
      await waitFor("the manager to be well", () => isWell(manager));
    });

    await t.step(
      "a host leaves a flow that its router does not translate, behind a firewall of its own",
      async () => {
        await internet.drop("ip saddr 192.168.0.0/16");
        await host.sh(`nft 'table inet own { chain input {
        type filter hook input priority 0; iif eth0 ct state != established drop; }; }'`);
        await setFirstRule(`udp sport ${CARRIER_PORT} accept`);
        await talk(home, cloud);
        await talk(home, shop);
        assert(await hasTable(host));
        await losingNothing(home, cloud, async () => {
          await reloadTable(host);
          await host.restartAgent();
        });
        await host.sh(`nft delete table ${TABLE}`);
        await talk(home, cloud);
      },
    );

    await t.step(
      "the relay says that the pings of a host arrive, where only answers are lost",
      async () => {
        const mend = await internet.drop(`ip daddr ${site.prefix} udp sport ${CARRIER_PORT}`);
        await doctorFinds(manager, /^Replies from relay cloud1 do not reach home1/);
        await mend();
        await talk(home, cloud);
      },
    );

    await t.step("a host that leaves keeps nothing of that", async () => {
      assert(await hasTable(host));
      await host.must("leave", "--force");
      assert.deepEqual([await hasTable(host), await host.sh("ip xfrm policy")], [false, ""]);
    });
  });
});

Deno.test("a manager sends from the address at which it was asked, in both families", () => {
  const layout = {
    cloud: { nat: "public", ipv6: "also" },
    home: { nat: "masquerade" },
    six: { nat: "masquerade", ipv6: "only" },
  } as const;
  return withWorld(layout, async (world) => {
    const { manager, internet } = world;
    const [second, second6] = ["192.0.2.20", world.site("cloud").ipv6At(0x20)];
    // The routes do not choose an address that is deprecated.
    await manager.sh(`ip address add ${second}/32 dev eth0
      ip address add ${second6}/64 dev eth0 nodad preferred_lft 0`);
    await internet.setName(MANAGER_NAME, second, second6);
    await manager.must("init", "--advertise", second, "--public", MANAGER_NAME);
    for (const host of world.hosts.slice(1)) await world.join(host);
    const [cloud, home, six] = await populate(world, "cloud1", "home1", "six1");
    await using wire = await world.watch();
    for (const [one, other] of [[home, cloud], [six, cloud], [home, six]]) await talk(one, other);
    const sent = (await wire.packets()).filter(({ kind, from }) =>
      kind === "carried" && world.site("cloud").owns(from)
    );
    assert.deepEqual(new Set(sent.map(({ from }) => from)), new Set([second, second6]));
    await losingNothing(home, six, async () => {
      await reloadTable(manager);
      await manager.restartAgent();
    });
  });
});
