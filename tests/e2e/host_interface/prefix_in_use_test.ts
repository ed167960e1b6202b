// needs: root vxlan nft by-name
/** Commands that would close a prefix in which hosts use machines. The hosts' router has the addresses of those machines. */
import assert from "node:assert/strict";
import type { ClusterHost } from "../../lab/cluster/cluster.ts";
import { serve } from "../../lab/cluster/greetings.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { nameServerScript } from "../../lab/hosts.ts";
import { answers, closed, sendMarker, withScene } from "./scene.ts";

const DESK = "192.168.7.20";
const STORE = "192.168.8.20";
const ADMINISTRATOR = "10.100.7.20";
const BRANCH = "172.22.0.9";
const PRINTER = "192.168.11.20";

async function refuses(host: ClusterHost, words: RegExp, line: string): Promise<void> {
  const { status, stderr } = await host.agent(...line.split(" "));
  assert.notEqual(status, 0);
  assert.match(stderr.replaceAll(/\s+/g, " "), words);
}

Deno.test("a command that would cut off something in use refuses", (t) =>
  withScene({}, async ({ one, two, outside, near, far }) => {
    for (const ip of [DESK, STORE, ADMINISTRATOR, BRANCH, PRINTER]) {
      await outside.sh(`ip address add ${ip}/32 dev lo`);
    }
    await Promise.all([serve(outside), serve(two)]);
    const logIn = (from: string) =>
      outside.sh(`curl -sS -m 2 --interface ${from} telnet://${two.address}:80 </dev/null`);
    const route = (prefix: string) => `route add shop ${prefix} --via near`;

    await t.step("a subnet over a machine that has logged in to a worker", async () => {
      await logIn(DESK);
      const create = "network create office --subnet 192.168.7.0/24";
      await refuses(one, /host2 has a connection with 192\.168\.7\.20\..*--subnet/, create);
    });

    await t.step("a route is closed only to a host that is itself on the network", async () => {
      await one.must(...route("192.168.7.0/24").split(" "));
      await waitFor("the route", async () => await far.sh("ip route show 192.168.7.0/24") !== "");
      await logIn(DESK);
      await refuses(two, /this host has a connection with 192\.168\.7\.20\./, "host attach shop");
      await logIn(DESK);
      await two.must("host", "attach", "shop", "--force");
      await assert.rejects(logIn(DESK), /curl: \(28\)/);
      await one.must("route", "rm", "shop", "192.168.7.0/24");
      await waitFor("the login", () => logIn(DESK));
      await refuses(one, /host2 has a connection with 192\.168\.7\.20\./, route("192.168.7.0/24"));
      assert.doesNotMatch(await one.must("route", "ls"), /192\.168/);
      await one.must("host", "attach", "shop");
    });

    await t.step("a route over a machine that a workload reaches by its way out", async () => {
      await answers(near, STORE, 80, `host3 sees ${one.address}`);
      await refuses(one, /host1 has a connection with 192\.168\.8\.20\./, route("192.168.8.0/24"));
    });

    await t.step("a subnet behind a host's own route, once a workload uses it", async () => {
      const create = "network create print --subnet 192.168.11.0/24";
      await one.sh(`ip route add 192.168.11.0/24 via ${outside.address}`);
      await answers(near, PRINTER, 80, `host3 sees ${one.address}`);
      await refuses(one, /host1 has a connection with 192\.168\.11\.20\./, create);
      await one.must(...create.split(" "), "--force");
      await waitFor("the guard", () => closed(near, PRINTER).then(() => true));
      await answers(one, PRINTER, 80, `host3 sees ${one.address}`);
    });

    await t.step("a route over a name server, unless the host has a route to it", async () => {
      await two.sh(nameServerScript("192.168.9.53"));
      await refuses(one, /host2 has the name server 192\.168\.9\.53\./, route("192.168.9.0/24"));
      await two.sh(`ip route add 192.168.9.53 via ${outside.address}`);
      await one.must(...route("192.168.9.0/24").split(" "));
      await two.sh(nameServerScript(outside.address));
    });

    await t.step("packets that get no answer are no use", async () => {
      await sendMarker(near, "192.168.10.9");
      await one.must(...route("192.168.10.0/24").split(" "));
    });

    await t.step("a summary route leads the host that routes it to its LAN", async () => {
      await two.sh(`ip route add 172.16.0.0/12 via ${outside.address}`);
      await answers(two, BRANCH, 80, `host3 sees ${two.address}`);
      await one.must("route", "add", "shop", "172.16.0.0/12", "--via", "host2");
      await waitFor("the route", async () => await near.sh("ip route show 172.16.0.0/12") !== "");
      for (const from of [near, two]) await answers(from, BRANCH, 80, `host3 sees ${two.address}`);
    });

    await t.step("a pod network over the routes of flannel", async () => {
      await two.sh(`ip link add flannel.1 up type vxlan id 1 dstport 8472
        ip route add 10.244.0.0/24 dev flannel.1`);
      const words = /host2 has a route to 10\.244\.0\.0\/24 via flannel\.1\..*Move from flannel/;
      await refuses(one, words, "network create pods --kubernetes");
      await two.sh("ip link delete flannel.1");
    });

    await t.step(
      "a service range over an administrator's machine, unless it is forced",
      async () => {
        await logIn(ADMINISTRATOR);
        const words = /10\.96\.0\.0\/12 is in use.* has a connection with 10\.100\.7\.20\./;
        await refuses(one, words, "network create pods --kubernetes");
        await one.must("network", "create", "pods", "--kubernetes", "--force");
        await logIn(ADMINISTRATOR);
        const enable = "kubernetes enable pods --config-directory /run/net.d";
        await refuses(two, words, enable);
        await logIn(ADMINISTRATOR);
        // It ends with 5, because the host has no plugins.
        assert.match(
          (await two.agent(...enable.split(" "), "--force")).stdout,
          /10\.244\.0\.0\/24/,
        );
        await closed(two, ADMINISTRATOR);
      },
    );
  }));
