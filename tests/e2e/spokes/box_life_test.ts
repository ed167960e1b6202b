// needs: root vxlan esp nft rules by-name
/** The life of boxes in spokes: equal LANs, a new leader, a boot without the line, a night, and a spare. */
import assert from "node:assert/strict";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { leaderOf, voters } from "../../lab/cluster/managers.ts";
import { powerCycle } from "../../lab/cluster/power.ts";
import { waitFor } from "../../lab/cluster/wait.ts";
import { MANAGER_NAME, withWorld } from "../../lab/sites/world.ts";
import { addNamespace, alone, onDisk } from "../offline/scene.ts";
import { joinSpoke, leadsTo } from "./fleet.ts";

const LAYOUT = {
  cloud: { nat: "one-to-one", hosts: 3 },
  north: { nat: "masquerade", hosts: 3 },
  south: { nat: "masquerade", hosts: 3 },
};

Deno.test("the boxes of spokes outlast leaders, boots and each other", (t) =>
  withWorld(LAYOUT, async (world) => {
    const managers = world.site("cloud").hosts;
    const [cloud] = managers;
    const [office, counter, printer1] = world.site("north").hosts;
    const [box, spare, printer2] = world.site("south").hosts;
    await world.found();
    await joinSpoke(cloud, "shop1", office, counter);
    await joinSpoke(cloud, "shop2", box);
    const agent = (line) => cloud.must(...line.split(" "));
    await agent(
      `network create pos --encrypted --allow-node ${cloud.name} --allow-label role=shop`,
    );
    const start = (host, name, ...more) => addNamespace(host, name, "pos", "--name", name, ...more);
    const api = await start(cloud, "api");
    const stock = await start(office, "stock");
    let till1 = await start(counter, "till");
    const till2 = await start(box, "till");
    await Promise.all([printer1, printer2, api].map((one) => serve(one)));
    const hears = (client, address, name) =>
      waitFor(
        `${name} to answer at ${address}`,
        async () => (await ask(client, address))?.startsWith(`${name} `),
      );

    await t.step("each shop keeps its LAN, and the cloud reaches both", async () => {
      assert.equal(printer1.address, printer2.address);
      for (const [number, router] of [[1, office], [2, box]]) {
        await router.must("host", "attach", "pos");
        await agent(`route add pos 10.200.${number}.0/24 --via ${router.name} --to 192.168.1.0/24`);
      }
      await hears(api, "10.200.1.4", printer1.name);
      await hears(api, "10.200.2.4", printer2.name);
      await hears(till1, "10.200.1.4", printer1.name);
      assert.equal(await ask(till2, "10.200.1.4"), null);
      await hears(box, printer2.address, printer2.name);
    });

    await t.step("a till that boots without the line finds its back office", async () => {
      await onDisk([counter], stock.ip, till1.ip);
      const mend = await world.internet.cut(world.site("north"), world.site("cloud"));
      await powerCycle(world.lab, counter);
      counter.socket.close();
      counter.startAgent();
      await alone(counter);
      till1 = await start(counter, "till");
      await leadsTo(till1, "stock", stock);
      await waitFor("the till to reach its stock", () => till1.reaches(stock.ip));
      await mend();
      await hears(till1, api.ip, "api");
    });

    await t.step("a new root gives a spoke's token a successor with all its grants", async () => {
      await agent("token create --site shop3 --spoke --label role=shop");
      await agent("ca rotate");
      const live = (await cloud.list("tokens")).filter(({ dead, site }) =>
        !dead && site === "shop3"
      );
      assert.deepEqual(live.map(({ labels, isSpoke }) => [labels, isSpoke]), [[
        { role: "shop" },
        true,
      ]]);
    });

    await t.step("the cloud drains a replica while a box is off", async () => {
      await start(cloud, "old", "--network-alias", "web");
      await start(cloud, "new", "--network-alias", "web");
      await agent("service add pos web --port 80");
      await box.killAgent("TERM");
      await world.site("south").setCable(box, "out");
      await waitFor(
        "the leader to miss the box",
        async () => !(await cloud.socket.get(`/v1/nodes/${box.name}`)).alive,
      );
      await agent("service drain old.pos --timeout 30s");
    });

    await t.step("a spare takes the place of a dead box, with its route", async () => {
      const { token } = JSON.parse(await agent(`token create --replace ${box.name} --json`));
      await waitFor("the spare to join", () => spare.must("join", MANAGER_NAME, "--token", token));
      const { site, isSpoke } = await cloud.socket.get(`/v1/nodes/${box.name}`);
      assert.deepEqual([site, isSpoke], ["shop2", true]);
      await spare.must("host", "attach", "pos");
      await hears(api, "10.200.2.4", printer2.name);
    });

    await t.step("a new leader knows the spokes", async () => {
      for (const host of managers.slice(1)) {
        await world.join(host, {
          role: "manager",
          flags: ["--public", world.site("cloud").publicAddressOf(host)],
        });
      }
      await voters(managers, 3);
      await onDisk([office, counter, spare], `${world.site("cloud").publicAddressOf(managers[2])}`);
      await cloud.killAgent();
      await leaderOf(managers.slice(1));
      const own = await start(spare, "stock");
      await leadsTo(await start(spare, "till"), "stock", own);
      await leadsTo(till1, "stock", stock);
      await cloud.restartAgent();
      await leadsTo(api, "stock.shop1.pos", stock);
      assert.doesNotMatch(await spare.sh("cat /run/agent/*projection*"), /shop1/);
    });
  }));
