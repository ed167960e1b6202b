// needs: root vxlan esp nft by-name
import assert from "node:assert/strict";
import { waitFor } from "../../lab/cluster/wait.ts";
import { MANAGER_NAME, withWorld } from "../../lab/sites/world.ts";

Deno.test("a spare replaces the only box of a shop, but not while that is alive", () =>
  withWorld(
    { cloud: { nat: "one-to-one" }, shop: { nat: "masquerade", hosts: 2 } },
    async (world) => {
      const [cloud, old, spare] = world.hosts;
      await world.found();
      const first = await cloud.createToken({ site: "shop7", labels: { role: "shop" } });
      await old.must("join", MANAGER_NAME, "--token", first.token);
      const allowed = ["--allow-node", cloud.name, "--allow-node", old.name];
      await cloud.must("network", "create", "pos", "--encrypted", "--default", "deny", ...allowed);
      const trusted = ["--node", cloud.name, "--node", old.name];
      await cloud.must("rule", "add", "pos", "--from", "till", "--to", "api", ...trusted);
      const api = await cloud.addWorkload("pos", ["pos"], { name: "api" });
      const box = async () => (await cloud.list("nodes")).find(({ role }) => role === "worker");
      const before = await box();

      const { token } = JSON.parse(
        await cloud.must("token", "create", "--replace", old.name, "--json"),
      );
      assert.match(
        await cloud.must("token", "ls"),
        new RegExp(`REPLACES\\n[^]* ${old.name}$`, "m"),
      );
      const join = () => spare.agent("join", MANAGER_NAME, "--token", token);
      assert.match(
        (await join()).stderr,
        new RegExp(`replaces ${old.name}, which may still be alive`),
      );

      await old.killAgent();
      await waitFor("the spare to join", async () => (await join()).status === 0, 60_000);
      const till = await spare.addWorkload("pos", ["pos"], { name: "till" });
      await waitFor("the rule to trust the spare", () => till.reaches(api.ip), 60_000);
      // The pair has keys, so the spare has reported, with its own hostname.
      const { id, hostname, site, labels } = await box();
      assert.notEqual(id, before.id);
      assert.deepEqual([hostname, site, labels], [old.name, "shop7", { role: "shop" }]);
      assert.match(
        await cloud.must("events", "--json"),
        new RegExp(`"replacesNode"[^}]*${before.id}`),
      );

      old.startAgent();
      await waitFor("the old box to learn of its removal", () =>
        /This node was removed/.test(old.log(100)), 60_000);
      assert.equal((await box()).id, id);
    },
  ));
