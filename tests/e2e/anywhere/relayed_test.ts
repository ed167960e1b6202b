// needs: root netns vxlan esp nft
/** The shortest way through sites, for the usual run. The other files here run by name. */
import { assertTablesLoad } from "../../lab/cluster/firewalls.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";
import { NETWORKS, populate } from "./scene.ts";

const layout = {
  cloud: { nat: "one-to-one" },
  home: { nat: "masquerade" },
  shop: { nat: "random" },
} as const;

Deno.test("hosts behind NATs join by a name and talk by a relay, and nothing is readable", () =>
  withWorldCluster(layout, async (world) => {
    await using wire = await world.watch();
    const [home, shop] = await populate(world, "home1", "shop1");
    for (const network of NETWORKS) {
      await world.takesWay(home[network], shop[network], "by cloud", wire);
      using pair = new UdpPair(home[network], shop[network]);
      await pair.stream(100_000);
    }
    await wire.assertSealed({ atLeast: 300 });
    await assertTablesLoad(world.host("home1"), "agent_guard");
  }));
