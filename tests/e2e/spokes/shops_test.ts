// needs: root vxlan esp nft by-name
/** A cloud and two shops as spokes. The shops have the same LAN, and run workloads with the same names. */
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { withWorld } from "../../lab/sites/world.ts";
import { joinSpoke, leadsTo, resolve } from "./fleet.ts";

const LAYOUT = {
  cloud: { nat: "one-to-one" },
  north: { nat: "masquerade" },
  south: { nat: "masquerade" },
};

Deno.test("two shops share a network with the cloud, and nothing with each other", (t) =>
  withWorld(LAYOUT, async (world) => {
    const [cloud, north, south] = world.hosts;
    await world.found();
    await joinSpoke(cloud, "shop1", north);
    await joinSpoke(cloud, "shop2", south);
    const admitted = ["--allow-node", cloud.name, "--allow-label", "role=shop"];
    await cloud.must("network", "create", "pos", "--encrypted", "--default", "deny", ...admitted);
    for (
      const [from, to] of [["spoke:till", "api"], ["spoke:till", "spoke:stock"], [
        "api",
        "spoke:stock@shop1",
      ]]
    ) {
      await cloud.must("rule", "add", "pos", "--from", from, "--to", to);
    }
    const start = (host, name, more = {}) => host.addWorkload(name, ["pos"], { name, ...more });
    const api = await start(cloud, "api");
    const [till1, stock1] = [await start(north, "till"), await start(north, "stock")];
    const [till2, stock2] = [await start(south, "till"), await start(south, "stock")];

    await t.step("one rule serves all shops, and each till finds its own stock", async () => {
      for (const [till, stock] of [[till1, stock1], [till2, stock2]]) {
        await waitFor("a till to reach the cloud", () => till.reaches(api.ip));
        await waitFor("a till to reach its stock", () => till.reaches(stock.ip));
        await leadsTo(till, "stock", stock);
        await leadsTo(till, "api", api);
      }
      assert.equal(await till1.reaches(stock2.ip), false);
      const traced = await cloud.agent("trace", "till.shop1", "stock.shop2");
      assert.match(traced.stdout + traced.stderr, /Spokes cannot reach each other/);
    });

    await t.step("the cloud knows a shop's workload only with its site", async () => {
      await leadsTo(api, "stock.shop1.pos", stock1);
      await leadsTo(api, "stock.shop2.pos", stock2);
      assert.deepEqual(await resolve(api, "stock.pos"), []);
      await waitFor("the cloud to reach the first shop", () => api.reaches(stock1.ip));
      assert.equal(await api.reaches(stock2.ip), false);
    });

    await t.step(
      "a shop that takes the cloud's name gets none of its rights or clients",
      async () => {
        const stored = () => south.sh("cat /run/agent/*projection*");
        const impostor = await start(north, "api");
        await leadsTo(api, "api.shop1.pos", impostor);
        await leadsTo(till1, "api", impostor);
        assert.deepEqual([await resolve(api, "api"), await resolve(till2, "api")], [[api.ip], [
          api.ip,
        ]]);
        assert.equal(await impostor.reaches(stock1.ip), false);
        assert.equal(await till1.reaches(impostor.ip), false);
        const { id } = (await cloud.list("nodes")).find(({ hostname }) => hostname === north.name);
        const known = await stored();
        assert.ok(known.includes(`"${api.ip}"`));
        for (const text of [id, north.name, "shop1", `"${stock1.ip}"`]) {
          assert.ok(!known.includes(text), text);
        }
        const asked = await south.socket.request("GET", `/v1/nodes/${north.name}/networks`);
        assert.equal(asked.status, 404);
      },
    );

    await t.step(
      "a shop takes no ingress port, and no network that does not admit it",
      async () => {
        const publish = [{ protocol: "tcp", hostPort: 443, port: 443, mode: "ingress" }];
        await assert.rejects(start(north, "door", { publish }), /has no ingress ports/);
        await cloud.must("network", "create", "office");
        await assert.rejects(
          north.addWorkload("spy", ["office"]),
          /no network \\"office\\" that admits north1/,
        );
      },
    );

    await t.step(
      "a published service has only the cloud's replicas, and opens no port in a shop",
      async () => {
        await cloud.must("service", "add", "pos", "api", "--port", "80", "--publish", "8443:80");
        const [{ ip, replicas }] = (await cloud.socket.get("/v1/networks/pos/services")).items;
        assert.deepEqual(replicas.map((one) => one.ip), [api.ip]);
        await leadsTo(till2, "api", { ip });
        await waitFor("the port of the cloud", () => cloud.sh("ss -ltnH | grep :8443"));
        for (const box of [north, south]) assert.doesNotMatch(await box.sh("ss -ltnH"), /:8443/);
        await cloud.must("service", "rm", "pos", "api");
      },
    );

    await t.step("the check finds no fault, also after a new key and a restart", async () => {
      await cloud.must("network", "rotate", "pos");
      await south.killAgent();
      await south.restartAgent();
      await waitFor("the till to reach the cloud", () => till2.reaches(api.ip));
      await cloud.must("network", "check", "pos");
    });

    await t.step(
      "without a leader, a restarted box keeps its names, and reaches the cloud",
      async () => {
        await cloud.killAgent();
        await south.killAgent();
        south.startAgent();
        await leadsTo(till2, "stock", stock2);
        await leadsTo(till2, "api", api);
        assert.ok(await till2.reaches(api.ip));
        await cloud.restartAgent();
        await Promise.all([north.ready(), south.ready()]);
      },
    );

    await t.step("a spoke becomes a hub when its names are free", async () => {
      const refused = await cloud.agent("site", "update", "shop1", "--hub", "--force");
      assert.match(refused.stderr, /would clash/);
      await cloud.must("site", "update", "shop2", "--hub", "--force");
      await leadsTo(api, "stock", stock2);
      assert.deepEqual(await resolve(till1, "stock"), [stock1.ip]);
    });
  }));
