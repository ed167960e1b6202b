// needs: root vxlan nft bridge-nf by-name
/** What the guards of routes, hosts and pods let pass, and what lies just beside it. */
import assert from "node:assert/strict";
import { addPod, loadBridgeNetfilter, standardPlugins } from "../../containers/pods.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { answers, closed, serveAt, withScene } from "./scene.ts";

const NAS = "10.20.0.9";
const [NAME_SERVER, CACHE, METADATA] = ["169.254.77.7", "169.254.20.10", "169.254.77.8"];

/** The host's LAN has a router, which reaches the branch over a narrow link. */
const BRANCH = `set -e
  ip netns add gate; ip netns add nas
  ip link add lan0 up type veth peer name eth0 netns gate
  ip -n gate link add wan0 mtu 1300 up type veth peer name eth0 netns nas
  ip address add 192.168.7.2/24 dev lan0
  ip route add 10.20.0.0/16 via 192.168.7.1
  ip -n gate link set eth0 up; ip -n gate address add 192.168.7.1/24 dev eth0
  ip -n gate address add 10.20.0.1/16 dev wan0; ip -n gate route add default via 192.168.7.2
  ip netns exec gate sysctl -qw net.ipv4.ip_forward=1
  ip -n nas link set eth0 up; ip -n nas address add ${NAS}/16 dev eth0
  ip -n nas route add default via 10.20.0.1`;

Deno.test("a guard is as narrow as what it guards", (t) =>
  withScene({}, async ({ one, two, outside, near, far }) => {
    await two.sh(BRANCH);
    await Promise.all([serveAt(two, "opened", 445), serveAt(two, "other", 446)]);
    await two.must("host", "attach", "shop", "--open", "445");

    for (const more of [[], ["--keep-source"]]) {
      await t.step(
        `a router outside the prefix teaches the path's MTU ${more}`.trim(),
        async () => {
          await one.must("route", "add", "shop", "10.20.0.0/16", "--via", "host2", ...more);
          await waitFor("the route", async () => {
            const table = await two.sh("nft list chain ip agent_gateway late_postrouting");
            return /masquerade/.test(table) === (more.length === 0) && await near.reaches(NAS);
          });
          await two.sh("ip route flush cache");
          await near.sh("sysctl -qw net.ipv4.conf.all.rp_filter=1; ip route flush cache");
          const { stdout } = await near.tries(`ping -c 1 -W 10 -M do -s 1350 ${NAS}`);
          assert.match(stdout, /From 10\.64\..*mtu = 1300/);
        },
      );
    }

    await t.step("the routing host has only ping and its opened ports in the LAN", async () => {
      await one.must("route", "add", "shop", "192.168.7.0/24", "--via", "host2");
      await answers(near, "192.168.7.2", 445, `opened sees ${near.ip}`);
      assert(await near.reaches("192.168.7.2"));
      await closed(near, "192.168.7.2", 446);
    });

    await t.step(
      "an opened port answers its network's workloads at their own host's address",
      async () => {
        await answers(far, two.address, 445, "opened sees 169.254.71.2");
        await closed(far, two.address, 446);
        await one.createNetwork("bank");
        const teller = await two.addWorkload("teller", ["bank"]);
        await teller.sh("sysctl -qw net.ipv4.ip_default_ttl=255");
        await closed(teller, two.address, 445);
        await two.must("host", "attach", "shop");
        await closed(far, two.address, 445);
      },
    );

    await t.step(
      "pods reach link-local name servers, and the addresses that were opened",
      async () => {
        loadBridgeNetfilter();
        await outside.sh(
          `for ip in ${NAME_SERVER} ${METADATA}; do ip address add $ip/32 dev lo; done`,
        );
        await one.sh(`ip address add ${CACHE}/32 dev lo`);
        for (const host of [outside, one]) {
          await Promise.all([serveAt(host, "names", 53), serveAt(host, "secrets", 81)]);
        }
        await one.must("network", "create", "pods", "--kubernetes");
        await one.must(
          ...["kubernetes", "enable", "pods", "--config-directory", "/run/net.d"],
          ...["--plugin-directory", await standardPlugins()],
        );
        await addPod(one, "pod", "/run/net.d/10-agent.conflist");
        const ask = (to: string) =>
          one.sh(`ip netns exec pod curl -sS -m 2 telnet://${to} </dev/null`);
        for (const ip of [NAME_SERVER, CACHE]) assert.match(await ask(`${ip}:53`), /^names/);
        for (const ip of [NAME_SERVER, CACHE, METADATA]) {
          await assert.rejects(ask(`${ip}:81`), /curl: \(7\)/);
        }
        const { stderr } = await one.agent("settings", "set", "pod-link-local=169.254.0.0/16");
        assert.match(stderr, /a single address/);
        await one.must("settings", "set", `pod-link-local=${METADATA}`);
        assert.match(await waitFor("the opened address", () => ask(`${METADATA}:81`)), /^secrets/);
        for (const ip of [NAME_SERVER, CACHE]) await assert.rejects(ask(`${ip}:81`), /curl: \(7\)/);
        await closed(near, METADATA, 81);
      },
    );
  }));
