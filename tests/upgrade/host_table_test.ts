// needs: root netns vxlan nft by-name
// uses: ab4493af
import assert from "node:assert/strict";
import { AGENT, type ClusterHost, withHosts } from "../lab/cluster/cluster.ts";
import { waitFor } from "../lab/cluster/wait.ts";
import { type Talk, Talks } from "../lab/traffic/talks.ts";
import { MixedCluster, releasedProgram } from "./rolling.ts";

const PRINTER = "192.168.7.20";
const UDP = { protocol: "udp" } as const;

/** What the agent has in a host's namespace. */
const stateOf = async (host: ClusterHost) =>
  (await host.sh("nft -s list ruleset; grep . /proc/sys/net/ipv4/conf/*/forwarding"))
    .split(/^(?=table |\/proc\/)/m).sort().join("");

for (const internal of [false, true]) {
  const what = internal ? "a LAN" : "a LAN and a gateway";
  Deno.test(`a host with ${what} merges the tables of ab4493af and goes back, and no packet is lost or let in`, async () => {
    const old = await releasedProgram("ab4493af");
    await withHosts(3, async (_lab, [manager, router, outside]) => {
      await router.sh(`set -e; sysctl -qw net.ipv4.ip_forward=0
        ip netns add printer; ip link add lan0 up type veth peer name eth0 netns printer
        ip address add 192.168.7.2/24 dev lan0; ip -n printer address add ${PRINTER}/24 dev eth0
        ip -n printer link set eth0 up; ip -n printer route add default via 192.168.7.2
        nft 'table ip wall { chain through { type filter hook forward priority 0; policy drop; iifname lan0 accept; }; }'`);
      const cluster = await MixedCluster.form([manager, router], old, 1);
      await manager.createNetwork("shop", { internal });
      const attach = ["host", "attach", "shop", "--json", "--open", "5432/udp"];
      const { ip } = JSON.parse(await cluster.must(router, ...attach));
      await cluster.must(manager, "route", "add", "shop", "192.168.7.0/24", "--via", router.name);
      const client = await manager.addWorkload("client", ["shop"]);
      const publish = internal ? [] : [{ protocol: "udp", hostPort: 8053, port: 53 }];
      const web = await router.addWorkload("web", ["shop"], { publish });
      await outside.sh(`ip route add 192.168.7.0/24 via ${router.address}
        ip route add ${ip} via ${router.address}`);
      await waitFor("the route", () => client.reaches(PRINTER));

      const [host, stranger] = [router, outside].map(({ name, lab }) => ({
        name,
        netns: lab.netns,
      }));
      const printer = { name: "printer", netns: router.lab.path("/run/netns/printer") };
      using talks = new Talks();
      const pass = [
        talks.open(client, host, ip, 5432, UDP),
        talks.open(client, printer, PRINTER, 631, UDP),
        talks.open(printer, client, client.ip, 80, UDP),
        ...internal ? [] : [
          talks.open(web, stranger, outside.address, 80, UDP),
          talks.open(stranger, web, router.address, 8053, {
            ...UDP,
            server: { ip: web.ip, port: 53 },
          }),
        ],
      ];
      const stop = [
        talks.open(client, host, ip, 22, UDP),
        talks.open(stranger, host, ip, 5432, UDP),
        talks.open(printer, stranger, outside.address, 81, UDP),
        ...internal ? [] : [talks.open(web, host, router.address, 22, UDP)],
      ];
      await talks.expect({ pass, stop });
      const before = await stateOf(router);
      let said = 0;
      const isWhole = (talk: Talk) => talk.heard === 1 + said;
      const timer = setInterval(() => {
        for (const talk of [...pass, ...stop]) talk.say();
        said++;
        talks.pump();
      }, 2);
      try {
        await cluster.install(router, AGENT);
        await waitFor("one table", () => router.sh("nft list set ip agent_gateway fenced"));
        assert.doesNotMatch(await router.sh("nft list table ip agent_host"), /chain/);
        await cluster.install(router, old);
        await waitFor("the former tables", async () => {
          assert.equal(await stateOf(router), before);
          return true;
        });
      } finally {
        clearInterval(timer);
      }
      await talks.until(`all ${said} messages`, () => pass.every(isWhole));
      assert.deepEqual(stop.filter(({ arrived }) => arrived > 0).map(({ name }) => name), []);
    });
  });
}
