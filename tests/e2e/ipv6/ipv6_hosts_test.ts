// needs: root vxlan nft by-name
/** Hosts in states that IPv6 has to cope with. */
import assert from "node:assert/strict";
import type { HostInterface } from "../../../src/model/mod.ts";
import { Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { nameServerScript } from "../../lab/hosts.ts";
import { Talks } from "../../lab/traffic/talks.ts";

Deno.test("hosts keep the IPv6 of networks guarded", (t) =>
  withHosts(2, async (_lab, [one, two]) => {
    assert(one !== undefined && two !== undefined);
    await one.sh(`${nameServerScript(two.address)}
      ip address add fd00:1a:2::7/64 dev eth0 nodad`);
    await two.sh(`${nameServerScript(one.address)}
      sysctl -qw net.ipv6.conf.all.disable_ipv6=1 net.ipv6.conf.default.disable_ipv6=1`);
    await Cluster.form([one, two]);
    const guards =
      "{ ip -6 route show type unreachable; nft list tables ip6; } | grep -E 'unreach|agent' || true";
    assert.equal(await one.sh(guards), "", "a cluster without IPv6 has nothing of it");
    const { subnet6 } = JSON.parse(
      await one.must("network", "create", "shop", "--ipv6", "--internal", "--json"),
    );
    const closed = new RegExp(`unreachable ${subnet6.replace(":1::/64", "::/48")} `);
    const web = await one.addWorkload("web", ["shop"]);
    const own: HostInterface = JSON.parse(
      await two.must("host", "attach", "shop", "--json", "--open", "80"),
    );
    const [address = "", host] = [own.ip6, { name: two.name, netns: two.lab.netns }];
    const isGuarded = async () => {
      await waitFor("the host", () => web.reaches(address));
      using talks = new Talks();
      await talks.expect({
        pass: [talks.open(web, host, address, 80)],
        stop: [talks.open(web, host, address, 22)],
      });
      assert.match(await two.sh(guards), closed);
    };

    await t.step("a host that has switched IPv6 off has it on its interface alone", async () => {
      await isGuarded();
      assert.doesNotMatch(await two.sh("ip -6 -o address"), /eth0/);
      assert.deepEqual(await two.plan(), []);
    });

    await t.step("bad input is refused with its cause", async () => {
      for (
        const [words, cause] of [
          [`create b --ipv6-subnet ${subnet6}`, /is the prefix of the network shop/],
          ["create b --ipv6-subnet fd00:1a:2::/64", /contains an address of the host host1/],
          ["create b --ipv6-subnet fd00::/48", /not a \/64/],
          ["create b --ipv6 --kubernetes", /not supported on the pod network/],
          ["update shop --mtu 1279", /at least 1280/],
          ["update shop --ipv6-subnet fd00::/64", /cannot be changed/],
          [
            "create shop --internal --if-not-exists --ipv6-subnet fd00::/64",
            /different settings: subnet6/,
          ],
        ] as const
      ) {
        const { status, stderr } = await one.agent("network", ...words.split(" "));
        assert.notEqual(status, 0, words);
        assert.match(stderr, cause);
      }
      assert.equal((await one.list("networks")).length, 1);
      assert.deepEqual((await one.list("nodes")).flatMap(({ hostRoutes }) => hostRoutes), []);
    });

    await t.step("tables and routes come back", async () => {
      await two.sh("nft flush ruleset; ip -6 route flush type unreachable");
      await waitFor(
        "the repair",
        async () => (await two.sh(guards)).trim().split("\n").length === 3,
      );
      await isGuarded();
    });

    await t.step("an interface goes while its table for IPv6 cannot be made", async () => {
      const foreign = two.start(["sh", "-c", `mkfifo /run/orders; exec nft -i <>/run/orders`], {
        output: "null",
      });
      await waitFor("nft", () => two.sh("test -p /run/orders"));
      await two.sh(
        "echo 'delete table ip6 agent_gateway; add table ip6 agent_gateway { flags owner; }' >/run/orders",
      );
      await waitFor("the end of the interface", () => two.sh("! ip link show ag-shop"));
      await foreign.kill("SIGTERM");
      await two.killAgent();
      await two.restartAgent();
      await isGuarded();
    });

    await t.step("a host's own route into a prefix is named", async () => {
      await one.sh(`ip -6 route add ${subnet6} dev eth0`);
      await waitFor(
        "the notice",
        async () => (await one.agent("doctor")).stdout.includes(`Route ${subnet6} on host1`),
      );
      await one.sh(`ip -6 route delete ${subnet6} dev eth0`);
    });

    await t.step(
      "the prefixes are closed before a leader is found, and opened with the last network",
      async () => {
        await two.must("host", "detach", "shop");
        await two.killAgent("TERM");
        await one.killAgent();
        await two.sh("ip -6 route flush type unreachable");
        two.startAgent();
        await waitFor("the route", async () => closed.test(await two.sh(guards)));
        await one.restartAgent();
        await web.detach();
        await waitFor("the network's end", () => one.must("network", "rm", "shop"));
        for (const host of [one, two]) {
          await waitFor("no guard", async () => await host.sh(guards) === "");
        }
      },
    );
  }));
