// needs: root vxlan esp nft by-name
/** No narrow link between sites is a black hole: TCP of full size works, or the doctor names the path and the setting. */
import assert from "node:assert/strict";
import type { Workload } from "../../lab/cluster/cluster.ts";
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

Deno.test("TCP of full size passes narrow links between sites, or the doctor's setting heals them", (t) =>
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
    const works = async (): Promise<void> => {
      await streamBothWays(...direct);
      await streamBothWays(...relayed);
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
          /path by the relay cloud1 .* setting site-mtu/,
        );
        assert.equal(command, "agent settings set site-mtu=1300");
        const { stdout } = await manager.agent("network", "check", "shop");
        assert.match(stdout, /^home1 +cloud1 +ok +mtu +direct/m);
        assert.match(
          stdout,
          /the direct path carries less than .* setting site-mtu.* site-mtu=1300$/m,
        );
        await follow(manager, command);
        await waitFor("all to be well", () => isWell(manager));
        await works();
      },
    );
  }));
