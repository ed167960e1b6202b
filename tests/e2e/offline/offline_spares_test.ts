// needs: root vxlan nft by-name
/** A shop that was closed in good order opens without its manager. */
import assert from "node:assert/strict";
import type { EndpointView, Page } from "../../../src/protocol/schema/mod.ts";
import { AGENT, Cluster, withHosts } from "../../lab/cluster/cluster.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { isWell } from "../../lab/sites/doctor.ts";
import { Capture } from "../../lab/traffic/capture.ts";
import { Pinger } from "../../lab/traffic/pinger.ts";
import { addNamespace, alone, assertSameAddresses, onDisk } from "./scene.ts";

Deno.test("new workloads start on spare endpoints", (t) =>
  withHosts(3, async (lab, hosts) => {
    const cluster = await Cluster.form(hosts);
    const [cloud, back, front] = [cluster.host(1), cluster.host(2), cluster.host(3)];
    const step = async (name: string, work: () => Promise<void>) =>
      assert(await t.step(name, work), "later steps build on this one");
    /** The hosts that reach the manager. */
    const setLine = (...linked) =>
      cloud.sh(`nft -f - <<EOF
        table inet line; delete table inet line
        table inet line { chain in { type filter hook input priority 0; tcp dport 7443 ip saddr != { ${
        [cloud, ...linked].map(({ address }) => address)
      } } reject with tcp reset; }; }\nEOF`);
    const endpoints = async () =>
      (await cloud.socket.get<Page<EndpointView>>("/v1/networks/shop/endpoints")).items;
    const hasSpares = (spares: number, others: number) =>
      waitFor(`${spares} spares`, async () => {
        const all = await endpoints();
        return all.filter(({ isSpare }) => isSpare).length === spares &&
          all.length === spares + others;
      });
    const add = (host, name: string) => addNamespace(host, name, "shop", "--name", name);
    const pings = async (from, to: string) =>
      (await from.tries(`ping -c 1 -W 1 ${to}`)).status === 0;
    const boot = async (...some) => {
      for (const host of some) await powerCycle(lab, host);
      for (const host of some) host.startAgent();
    };

    await cloud.must("network", "create", "shop", "--default", "deny", "--spare", "2");
    await cloud.must("rule", "add", "shop", "--from", "till", "--to", "stock");
    for (const host of [back, front]) await host.must("exec", "shop", "--", "true");
    await hasSpares(4, 0);
    await onDisk([back, front], ...(await endpoints()).map(({ id }) => id));
    const wire = await Capture.start({
      host: lab.underlay,
      device: "any",
      filter: "port 7443",
    });
    let stock, till;

    await step("with a leader, no spare is used and nothing is sent", async () => {
      await back.must("exec", "shop", "--name", "job", "--", "true");
      await hasSpares(4, 0);
      assert.match(await back.must("status"), /Spare endpoints:? +2 of 2 left on shop/);
      assert.match(await cloud.must("endpoint", "ls"), /unattached \(spare\)/);
      await wire.sees(/\.7443: Flags/);
      assert.deepEqual(await wire.stop("udp"), []);
    });

    await step("after a power cut, new workloads find each other by name", async () => {
      await setLine();
      await boot(back, front);
      await alone(back, front);
      [stock, till] = [await add(back, "stock"), await add(front, "till")];
      await waitFor("the till to reach the stock", () => pings(till, "stock"));
      assert(!await pings(stock, till.ip), "the rules hold");
      assert.match((await back.agent("doctor")).stdout, /1\s+of\s+2\s+left\s+on\s+shop/);
      const taken = await front.agent("exec", "shop", "--name", "stock", "--", "true");
      assert.match(taken.stderr, /already has the name "stock"/);
    });

    await step("an address keeps its name until the peer has withdrawn it", async () => {
      await add(front, "scale");
      await back.killAgent();
      await front.must("netns", "rm", "till");
      const refused = await front.agent("netns", "add", "guest", "shop", "--name", "guest");
      assert.equal(refused.status, 4);
      assert(
        refused.stderr.replace(/\s+/g, " ").includes(`the agent at ${back.address} responds`),
        refused.stderr,
      );
      back.startAgent();
      const guest = await waitFor("a start", () => add(front, "guest"));
      assertSameAddresses([guest], [till]);
      assert(!await pings(guest, stock.ip), "it has the rights of the till");
      await front.must("netns", "rm", "guest");
      till = await waitFor("a start", () => add(front, "till"));
      await waitFor("the till to reach the stock", () => pings(till, "stock"));
    });

    await step("a power cut at any moment of a start gives no address twice", async () => {
      for (const delayMs of [0, 150, 300, 450]) {
        back.start(
          ["sh", "-c", `while :; do ${AGENT} exec shop --name job$((n+=1)) -- true; done`],
          { output: "null" },
        );
        await new Promise((resolve) => setTimeout(resolve, 500 + delayMs));
        await boot(back);
        await alone(back);
        const again = await add(back, "stock");
        assertSameAddresses([again], [stock]);
        stock = again;
        await waitFor("the till to reach the stock", () => pings(till, "stock"));
      }
    });

    await step(
      "no packet is lost when the leader is back for one host, and then for both",
      async () => {
        const pinger = await Pinger.start(till, stock.ip);
        await setLine(back);
        await hasSpares(4, 1);
        await pinger.goesOn();
        assert(await pings(till, "stock"));
        await setLine(back, front);
        await hasSpares(4, 3);
        await pinger.goesOn();
        assert.deepEqual((await pinger.stop()).lost, []);
        const named = new Map((await endpoints()).map(({ name, ip }) => [name, ip]));
        assert.deepEqual([named.get("stock"), named.get("till")], [stock.ip, till.ip]);
        await waitFor("a content doctor", () => isWell(cloud, /have refused connections/));
      },
    );

    await step("spares do not keep a network from being deleted", async () => {
      await back.must("netns", "rm", "stock");
      await front.must("netns", "rm", "till");
      await front.must("netns", "rm", "scale");
      await hasSpares(4, 0);
      assert.match(
        (await cloud.agent("endpoint", "rm", (await endpoints())[0].id)).stderr,
        /is a spare/,
      );
      await cloud.must("network", "rm", "shop");
      await waitFor(
        "the sandbox to go",
        async () => !(await back.sh("ip netns")).includes("agent-shop"),
      );
    });
  }));
