// needs: root vxlan esp nft by-name
/** No narrow link between sites is a black hole: TCP of full size and QUIC's first datagram pass, or the doctor names the path and the setting. */
import assert from "node:assert/strict";
import type { ClusterHost, Workload } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { doctorFinds, follow, isWell } from "../../lab/sites/doctor.ts";
import type { Mend, NarrowLink } from "../../lab/sites/internet.ts";
import { FAR, withWorldCluster } from "../../lab/sites/world.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

const LAYOUT = {
  cloud: { nat: "one-to-one" },
  home: { nat: "masquerade" },
  mobile: { nat: "random" },
} as const;

async function streamBothWays(one: Workload, other: Workload): Promise<void> {
  for (const [from, to] of [[one, other], [other, one]] as const) {
    using pair = new UdpPair(from, to);
    await pair.stream(100_000);
  }
}

/** As large as QUIC's first datagram, and with the flag "don't fragment". */
async function echoBothWays(one: Workload, other: Workload): Promise<void> {
  for (const [from, to] of [[one, other], [other, one]] as const) {
    await from.sh(`ping -c 1 -W 20 -M do -s 1280 ${to.ip}`);
  }
}

/** How many ESP packets the host's kernel has cut into pieces. */
async function countCut(host: ClusterHost): Promise<number> {
  const line = await host.sh(`ip netns exec ${FAR} nstat -asz IpFragOKs`);
  return Number(/IpFragOKs +(\d+)/.exec(line)?.[1]);
}

Deno.test("TCP of full size and QUIC pass narrow links between sites, or the doctor's setting heals them", (t) =>
  withWorldCluster(LAYOUT, async (world) => {
    const { manager, internet } = world;
    const narrow = async (link: NarrowLink): Promise<Mend> => {
      // What ICMP has taught the hosts in one step must not help them in the next.
      for (const host of world.hosts) {
        await host.sh(`ip route flush cache; ip -n ${FAR} route flush cache`);
      }
      return await internet.narrow(world.site("home"), link);
    };
    await manager.createNetwork("shop");
    await manager.createNetwork("vault", { encrypted: true });
    const add = (host: string, network: string) => world.host(host).addWorkload(network, [network]);
    // The first workload is there while its network has one site, and the larger MTU.
    const direct = [await add("cloud1", "shop"), await add("home1", "shop")] as const;
    const relayed = [await add("mobile1", "vault"), await add("home1", "vault")] as const;
    await world.takesWay(...direct, "direct");
    await world.takesWay(...relayed, "by cloud");
    const home = world.host("home1");
    const works = async (): Promise<void> => {
      const before = await countCut(home);
      await streamBothWays(...direct);
      await streamBothWays(...relayed);
      assert.equal(await countCut(home), before, "TCP passes in one piece");
      await echoBothWays(...direct);
      await echoBothWays(...relayed);
      assert.ok(await countCut(home) > before, "the datagrams pass in pieces");
      await Promise.all(["shop", "vault"].map((name) => manager.must("network", "check", name)));
    };

    for (const mtuBytes of [1500, 1460, 1400]) {
      for (const icmp of [false, true]) {
        await t.step(
          `${mtuBytes} bytes, no fragments, ${icmp ? "with" : "without"} ICMP: it works`,
          async () => {
            const mend = await narrow({ mtuBytes, icmp, fragments: false });
            await works();
            await mend();
          },
        );
      }
    }

    await t.step("a deleted table of corrections comes back", async () => {
      await home.sh("ip netns exec agent-shop nft delete table bridge agent_pieces");
      await waitFor(
        "the table",
        () => home.sh("ip netns exec agent-shop nft list table bridge agent_pieces"),
      );
      await works();
    });

    await t.step("1300 bytes, and fragments pass: it works", async () => {
      const mend = await narrow({ mtuBytes: 1300 });
      await works();
      await mend();
    });

    await t.step(
      "1310 bytes, no fragments, without ICMP: an unasked check finds the setting that heals it",
      async () => {
        await narrow({ mtuBytes: 1310, icmp: false, fragments: false });
        await add("mobile1", "shop");
        const { command = "" } = await doctorFinds(
          manager,
          /path through the relay cloud1 .* site-mtu setting/,
        );
        assert.equal(command, "agent settings set site-mtu=1300");
        const { stdout } = await manager.agent("network", "check", "shop");
        assert.match(stdout, /^home1 +cloud1 +ok +mtu +direct/m);
        assert.match(
          stdout,
          /the direct path has an MTU below the site-mtu setting.* site-mtu=1300$/m,
        );
        await follow(manager, command);
        await waitFor("all to be well", () => isWell(manager));
        await works();
      },
    );

    await t.step("a network whose MTU passes in one piece has no such table", async () => {
      await manager.must("network", "update", "shop", "--mtu", "1100");
      await waitFor(
        "the table to go",
        async () => !/pieces/.test(await home.sh("ip netns exec agent-shop nft list tables")),
      );
    });
  }));
