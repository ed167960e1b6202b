// needs: root vxlan esp nft by-name
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorldCluster } from "../../lab/sites/world.ts";
import { Talks } from "../../lab/traffic/talks.ts";
import { UdpPair } from "../../lab/traffic/udp_pair.ts";

const LAYOUT = {
  cloud: { nat: "one-to-one" },
  home: { nat: "masquerade" },
  mobile: { nat: "random" },
} as const;

Deno.test("IPv6 has the full MTU between sites that carry less, on direct and on relayed paths", () =>
  withWorldCluster(LAYOUT, async (world) => {
    const { manager } = world;
    using talks = new Talks();
    for (
      const [network, encrypted, host, way] of [
        ["shop", false, "cloud1", "direct"],
        ["vault", true, "mobile1", "by cloud"],
      ] as const
    ) {
      await manager.createNetwork(network, { encrypted, internal: true, ipv6: true });
      const one = await world.host(host).addWorkload(network, [network]);
      const other = await world.host("home1").addWorkload(network, [network]);
      await world.takesWay(one, other, way);
      const ip6 = other.attachment.interfaces[0]?.ip6 ?? "";
      await waitFor("the MTU", () => one.sh("ip link show eth0 | grep 'mtu 1308'"));
      await one.sh(`ping -c 1 -W 20 -M do -s 1260 ${ip6}`);
      await talks.expect({
        pass: [ip6, other.ip].map((ip) =>
          talks.open(one, other, ip, 7, { protocol: "udp", bytes: 4000 })
        ),
      });
      using pair = new UdpPair(one, other);
      await pair.stream(100_000);
      await manager.must("network", "check", network);
    }
  }));
