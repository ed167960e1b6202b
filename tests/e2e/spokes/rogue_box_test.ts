// needs: root vxlan esp nft rules
/** The box of `north` does all that root there can do. The cloud and `south` must not notice. */
import assert from "node:assert/strict";
import { ask, serve } from "../../lab/cluster/greetings.ts";
import { pause, waitFor } from "../../lab/cluster/wait.ts";
import { withWorld } from "../../lab/sites/world.ts";
import { arriving, digits, ipv4 } from "../../lab/traffic/false_frames.ts";
import { KEPT, onDisk } from "../offline/scene.ts";
import { joinSpoke, leadsTo, resolve } from "./fleet.ts";

const LAYOUT = {
  cloud: { nat: "one-to-one", hosts: 2 },
  north: { nat: "masquerade" },
  south: { nat: "masquerade" },
};

/** The names of the servers that answer twelve connections. */
async function servers(client, address, port = 80) {
  const names = new Set();
  for (let left = 12; left > 0; left--) {
    names.add((await ask(client, address, port))?.split(" ")[0]);
  }
  return [...names];
}

Deno.test("root in one shop takes nothing from the cloud or a different shop", (t) =>
  withWorld(LAYOUT, async (world) => {
    const [cloud, customer, north, south] = world.hosts;
    await world.found();
    await joinSpoke(cloud, "shop1", north);
    await joinSpoke(cloud, "shop2", south);
    const agent = (line) => cloud.must(...line.split(" "));
    const admitted = `--allow-node ${cloud.name} --allow-label role=shop`;
    await agent(`network create pos --encrypted --default deny ${admitted}`);
    await agent("rule add pos --from any --to api --port 80");
    await agent("rule add pos --from api --to db");
    await agent("rule add pos --from spoke:till --to spoke:api");
    const api = await cloud.addWorkload("real", ["pos"], { aliases: ["api"] });
    const till = await south.addWorkload("till", ["pos"], { name: "till" });
    let db = await cloud.addWorkload("db", ["pos"], { name: "db" });
    const publish = [{ protocol: "tcp", hostPort: 8443, port: 80 }];
    const aliases = ["api", "pay.example.com"];
    const thief = await north.addWorkload("thief", ["pos"], { aliases, publish });
    await Promise.all([serve(api), serve(thief)]);
    await leadsTo(api, "api.shop1.pos", thief);

    await t.step(
      "it is no replica of the cloud's service, and its own port blocks none",
      async () => {
        for (const options of ["", " --prefer site"]) {
          const { ip } = JSON.parse(
            await agent(`service add pos api --port 80 --publish 8443:80 --json${options}`),
          );
          await waitFor("the service", () => ask(till, ip));
          await waitFor("its port", () => ask(customer, cloud.address, 8443));
          assert.deepEqual(await servers(customer, cloud.address, 8443), ["real"]);
          assert.deepEqual(await servers(till, ip), ["real"]);
        }
        await agent("service rm pos api");
        await leadsTo(till, "api", api);
      },
    );

    await t.step("it hides no public name", async () => {
      await world.internet.setName("pay.example.com", "203.0.113.80");
      for (const client of [api, till]) {
        await leadsTo(client, "pay.example.com", { ip: "203.0.113.80" });
      }
    });

    await t.step(
      "it gets neither the name nor the address of a database that restarts",
      async () => {
        const { ip } = db;
        await db.detach();
        const impostor = await north.addWorkload("db", ["pos"], { name: "db" });
        assert.notEqual(impostor.ip, ip);
        await assert.rejects(
          north.addWorkload("squatter", ["pos"], { ip }),
          /409 .*"code":"address-taken"/,
        );
        assert.deepEqual(await resolve(api, "db.pos"), []);
        db = await cloud.attachWorkload("db", ["pos"], { name: "db" });
        assert.equal(db.ip, ip);
        await leadsTo(api, "db", db);
      },
    );

    await t.step(
      "it cannot send with the address of the cloud or of a different shop",
      async () => {
        await agent("rule add pos --from any --to db");
        await waitFor("the rule", () => thief.reaches(db.ip));
        const from = ({ ip }) => digits(db.mac) + digits(thief.mac) + ipv4(ip, db.ip);
        const frames = { own: from(thief), cloud: from(api), shop: from(till) };
        const way = { host: north, network: "pos", device: "vxlan1" };
        assert.deepEqual(await arriving(way, db, frames, frames.own), ["own"]);
      },
    );

    await t.step("its changes cost a different shop no write, and no packet passes", async () => {
      await onDisk([south], db.ip);
      const stamps = () => south.sh(`stat -c %y ${KEPT} /run/agent/*projection*`);
      await waitFor("the other box to be at rest", async () => {
        const before = await stamps();
        await pause(3_000);
        return before === await stamps();
      });
      await world.site("south").router.exec(
        "nft",
        `table ip count { counter north {}
        chain in { type filter hook prerouting priority -400; ip saddr ${
          world.site("north").address
        } counter name north; }; }`,
      );
      const before = await stamps();
      for (let round = 0; round < 5; round++) {
        const other = await north.addWorkload(`till${round}`, ["pos"], { name: "till" });
        await leadsTo(api, "till.shop1.pos", other);
        await other.tries(`ping -c 1 -W 0.2 ${till.ip}`);
        await other.detach();
      }
      assert.equal(await stamps(), before);
      assert.match(
        await world.site("south").router.exec("nft", "list counter ip count north"),
        /packets 0 /,
      );
    });

    await t.step(
      "it cannot fill a subnet, or displace a till that is off for the night",
      async () => {
        await agent(`network create small --subnet 10.70.0.0/28 ${admitted}`);
        const sleeper = await south.addWorkload("sleeper", ["small"], { name: "till" });
        await sleeper.detach();
        const answers = [];
        for (let left = 6; left > 0; left--) {
          answers.push(await north.agent("endpoint", "add", "small"));
        }
        assert.equal(answers.filter(({ status }) => status === 0).length, 4);
        assert.equal(
          (await south.attachWorkload("sleeper", ["small"], { name: "till" })).ip,
          sleeper.ip,
        );
      },
    );
  }));
